test('broker', executable('broker_test',
  files('../raft/shell/controller_cluster.cc', 'admin_client_test.cc', 'broker_test.cc', 'config_schema_test.cc', 'config_test.cc',
    'config_sources_test.cc', 'dry_run_test.cc', 'ip_address_test.cc', 'dynamic_settings_test.cc',
    'control_plane_test.cc', 'controller_channel_test.cc', 'coordinator_shard_test.cc',
    'fetch_session_test.cc', 'format_test.cc', 'group_requests_test.cc', 'hostile_test.cc',
    'lifecycle_test.cc', 'lone_node_test.cc', 'node_start_test.cc', 'quotas_test.cc', 'refusals_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, client, sim, gtest, gmock]), suite: 'unit', timeout: 600,
  env: {'SQUALL_SOURCE_DIR': meson.project_source_root()})
test('replicas', executable('replicas_test',
  files('controller_listener_test.cc', 'follower_retention_test.cc', 'forwarding_test.cc', 'pipelining_test.cc', 'replica_fixture.cc',
        'full_follower_test.cc', 'replica_manager_test.cc', 'transaction_markers_test.cc',
        'transactional_writes_test.cc', 'waiting_produce_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, client, sim, gtest, gmock]), suite: 'unit', timeout: 600)
test('damaged_replica', executable('damaged_replica_test',
  files('../support/memory_disk.cc', '../support/memory_world.cc', 'damaged_replica_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, gtest]), suite: 'unit')
test('loss', executable('loss_test', files('loss/missing_directory_test.cc', 'loss/permitted_loss_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, client, sim, zookeeper, gtest, gmock]), suite: 'unit',
  timeout: 300)
test('voters', executable('voters_test',
  files('dynamic_voters_random_test.cc', 'dynamic_voters_test.cc', 'format_options_test.cc', 'voter_cluster.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, client, sim, gtest, gmock]), suite: 'unit', timeout: 600)
test('metric parts', executable('metrics_test', files('metrics_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, gtest, gmock]), suite: 'unit')
test('acl', executable('acl_test', files('acl_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, client, sim, gtest]), suite: 'unit', timeout: 120)
test('node_tls', executable('node_tls_test', files('tls_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, sim, gtest, gmock]), suite: 'unit')
test('sasl', executable('sasl_test', files('sasl_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, client, sim, gtest]), suite: 'unit', timeout: 120)
subdir('groups')
subdir('mirror')
subdir('replication')
subdir('transactions')
test('migration', executable('migration_test',
  files('../../sim/components/zookeeper/znode_tree.cc', 'zk_mode/migration/migration_test.cc', 'zk_mode/migration/quorum_model.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [migration, gtest, gmock]), suite: 'unit')
test('zookeeper_mode', executable('zookeeper_mode_test',
  files('zk_mode/metadata_updates_test.cc', 'zk_mode/replica_repair_test.cc', 'zk_mode/late_request_test.cc',
        'zk_mode/znode_cluster.cc', 'zk_mode/zookeeper_mode_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [broker, client, sim, zookeeper, gtest, gmock]), suite: 'unit',
  timeout: 600)
