test('invariants', executable('invariants_test',
  files('compaction_test.cc', 'messages_test.cc', 'metadata_test.cc', 'partition_test.cc', 'quorum_test.cc', 'restart_test.cc',
    'storage_test.cc', 'tier_monitor_test.cc', 'transaction_monitor_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [harness, gtest, gmock]),
  suite: 'unit')
