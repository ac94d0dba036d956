test('base', executable('base_test', files('assert_test.cc', 'fifo_test.cc', 'json_test.cc', 'partition_map_test.cc', 'random_test.cc', 'rare_test.cc', 'uuid_test.cc', 'crc32c_test.cc', 'quote_test.cc', 'reached_test.cc', 'text_test.cc', 'types_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [base, gtest]), suite: 'unit', timeout: 120)
