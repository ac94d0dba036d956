test('runtime', executable('runtime_test',
  files('fiber_test.cc', 'scheduler_test.cc', 'primitives_test.cc', 'task_test.cc'),
  implicit_include_directories: false, override_options: test_options, include_directories: root, dependencies: [runtime, gtest, gmock]), suite: 'unit', timeout: 120)
linux_world_test = executable('linux_world_test',
  files('linux_world_test.cc', 'linux_file_test.cc', 'linux_socket_test.cc', 'event_log_test.cc', 'file_cache_test.cc',
        'threads_test.cc', 'tls_test.cc', 'trust_roots_test.cc'),
  implicit_include_directories: false, override_options: test_options, include_directories: root, dependencies: [runtime_linux, runtime, gtest, gmock])
test('linux_world', linux_world_test, suite: ['unit', 'threads'], timeout: 120)
test('linux_world on threads', linux_world_test, args: '--gtest_filter=LinuxSocketTest.*:LinuxFileTest.*:LinuxTlsTest.*',
  env: {'SQUALL_TEST_OFFLOAD': '1'}, suite: ['unit', 'threads'], timeout: 120)
