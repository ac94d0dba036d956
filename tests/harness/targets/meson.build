test('second target', executable('target_test', files('in_process_target.cc', 'merged_metadata_test.cc',
  'polled_atlas_test.cc', 'target_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [harness, runtime_linux, gtest, gmock]),
  suite: 'unit', timeout: 300)
