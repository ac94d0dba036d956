test('runtime', executable('runtime_test',
  files('fiber_test.cc', 'scheduler_test.cc', 'primitives_test.cc', 'task_test.cc'),
  implicit_include_directories: false, override_options: test_options, include_directories: root, dependencies: [runtime, gtest, gmock]), suite: 'unit', timeout: 120)
test('linux_world', executable('linux_world_test',
  files('linux_world_test.cc', 'linux_file_test.cc', 'linux_socket_test.cc', 'event_log_test.cc', 'file_cache_test.cc'),
  implicit_include_directories: false, override_options: test_options, include_directories: root, dependencies: [runtime_linux, runtime, gtest, gmock]),
  suite: 'unit', timeout: 120)
