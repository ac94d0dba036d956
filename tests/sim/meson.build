test('sim', executable('sim_test',
  files('blocking_call_test.cc', 'determinism_test.cc', 'disk_test.cc', 'file_image_test.cc', 'network_faults_test.cc', 'network_test.cc', 'node_test.cc', 'object_store_test.cc', 'power_cut_test.cc', 'prices_test.cc', 'scheduler_test.cc', 'thread_pools_test.cc', 'throttle_test.cc', 'timed_faults_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [sim, gtest, gmock]), suite: 'unit', timeout: 120)
