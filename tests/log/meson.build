test('log', executable('log_test',
  files('../support/memory_disk.cc', '../support/memory_world.cc', 'checkpoint_test.cc', 'cleaner_model_test.cc', 'cleaner_test.cc',
        'corrupt_replay_test.cc', 'corrupt_truncation_test.cc', 'creation_test.cc', 'damage_test.cc', 'indexes_test.cc',
        'leader_epochs_test.cc', 'log_test.cc', 'manager_test.cc', 'move_test.cc', 'manifest_test.cc', 'repair_test.cc',
        'power_cut_test.cc', 'producer_state_test.cc',
        'recovery_test.cc', 'replaced_logs_test.cc', 'retention_test.cc', 'roll_test.cc', 'scrub_test.cc',
        'transaction_check_test.cc', 'truncate_test.cc'),
  implicit_include_directories: false, override_options: test_options, include_directories: root, dependencies: [log, gtest, gmock]), suite: 'unit', timeout: 120)
test('linux_log', executable('linux_log_test', files('linux_log_test.cc', '../support/memory_disk.cc', '../support/memory_world.cc'),
  implicit_include_directories: false, override_options: test_options, include_directories: root, dependencies: [log, runtime_linux, gtest, gmock]),
  suite: 'unit', timeout: 120)
test('replicated compaction', executable('replicated_compaction_test',
  files('replicated_compaction_test.cc', '../support/memory_disk.cc', '../support/memory_world.cc'),
  implicit_include_directories: false, override_options: test_options, include_directories: root, dependencies: [log, gtest, gmock]),
  suite: 'unit', timeout: 120)
