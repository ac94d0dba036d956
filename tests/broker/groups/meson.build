test('groups', executable('groups_test',
  files('assignors_test.cc', 'consumer_random_test.cc', 'consumer_test.cc', 'join_test.cc', 'offsets_test.cc', 'random_test.cc', 'rebalance_test.cc', 'record_limit_test.cc',
    'consumer_repair_test.cc', 'recreated_topic_test.cc', 'transactional_offsets_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [groups, gtest, gmock]), suite: 'unit', timeout: 120)
test('reserved groups', executable('reserved_groups_test', files('reserved_groups_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [groups, gtest]), suite: 'unit')
