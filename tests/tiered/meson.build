test('object store', executable('object_store_test',
  files('../support/memory_disk.cc', '../support/memory_world.cc', 'aws_role_test.cc', 'object_store_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, gtest]), suite: 'unit')
store_driver = executable('store_driver', files('store_driver.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, runtime_linux])
foreach name : ['s3_client', 's3_store', 's3_transfer']
  test(name, python, args: files(name + '_test.py'), suite: 'clients', env: client_environment, timeout: 300, depends: [store_driver])
endforeach
test('aws', python, args: files('aws_test.py'), suite: 'clients', env: client_environment, timeout: 300, depends: [store_driver, squall_broker])
faulty_mount = shared_module('faulty_mount', files('faulty_mount.cc'),
  cpp_args: ['-U_FORTIFY_SOURCE'] + cpp.get_supported_arguments('-Qunused-arguments'), override_options: ['b_sanitize=none', 'optimization=0'])
test('faulty mount', python, args: files('faulty_mount_test.py'), suite: 'clients', env: client_environment, timeout: 300,
  depends: [store_driver, faulty_mount, squall_broker])
test('remote cache', executable('remote_cache_test', files('remote_cache_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, gtest]), suite: 'unit')
test('remote reads', python, args: files('remote_read_test.py'), suite: 'clients', env: client_environment, timeout: 300,
  depends: [squall_broker])
test('tiered uploads', executable('upload_core_test',
  files('../support/memory_disk.cc', '../support/memory_world.cc', 'restore_grace_test.cc', 'restore_point_test.cc',
    'stored_segment_test.cc', 'tiered_log_test.cc', 'task_queue_test.cc', 'upload_core_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, sim, gtest, gmock]), suite: 'unit')
test('upload', python, args: files('upload_test.py'), suite: 'clients', env: client_environment, timeout: 300, depends: [squall_broker])
test('tiered recovery', python, args: files('recovery_test.py'), suite: 'clients', env: client_environment, timeout: 600,
  depends: [squall_broker])
test('s3 cluster', python, args: files('s3_cluster_test.py'), suite: 'clients', env: client_environment, timeout: 600, depends: [squall_broker])
