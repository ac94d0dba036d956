test('zookeeper_wire', executable('zookeeper_wire_test',
  files('wire/multi_test.cc', 'wire/requests_test.cc', 'wire/session_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [zookeeper_wire, gtest]), suite: 'unit')
test('zookeeper_ensemble', executable('zookeeper_ensemble_test',
  files('ensemble/session_tracker_test.cc', 'ensemble/tree_test.cc', 'ensemble/zab_cluster.cc', 'ensemble/zab_test.cc'),
  implicit_include_directories: false, override_options: model_test_options, include_directories: root, dependencies: [zookeeper_ensemble, gtest, gmock]), suite: 'unit', timeout: 300)
test('zookeeper_client', executable('zookeeper_client_test',
  files('client/fake_server.cc', 'client/session_test.cc', 'client/watches_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [zookeeper_client, sim, gtest]), suite: 'unit')
test('zookeeper_store', executable('zookeeper_store_test',
  files('../support/memory_disk.cc', '../support/memory_world.cc', 'store/store_test.cc'),
  implicit_include_directories: false, override_options: model_test_options, include_directories: root, dependencies: [zookeeper_node, gtest]), suite: 'unit', timeout: 300)
test('zookeeper_node', executable('zookeeper_node_test',
  files('node/config_file_test.cc', 'node/ensemble.cc', 'node/node_test.cc'),
  implicit_include_directories: false, override_options: model_test_options, include_directories: root, dependencies: [zookeeper, sim, gtest]), suite: 'unit', timeout: 600)
zookeeper_controller_model = files('controller/cluster_model.cc', '../../sim/components/zookeeper/znode_tree.cc')
test('zookeeper_controller', executable('zookeeper_controller_test',
  zookeeper_controller_model,
  files('controller/controller_test.cc', 'controller/json_test.cc', 'controller/reassignment_test.cc',
    'controller/znodes_test.cc'),
  implicit_include_directories: false, override_options: model_test_options, dependencies: [zookeeper_controller, gtest, gmock]), suite: 'unit', timeout: 600)
