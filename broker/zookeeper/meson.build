subdir('wire')
subdir('client')
subdir('ensemble')
subdir('controller')

# One server of an ensemble.
zookeeper_node_lib = static_library('squall_zookeeper_node',
  files(
    'client_port.cc', 'config_file.cc', 'driver.cc', 'frames.cc', 'ignored_keys.cc', 'node.cc', 'node_error.cc', 'peer_ports.cc',
    'store/log_records.cc', 'store/recovery.cc', 'store/snapshot_file.cc', 'store/store.cc'),
  implicit_include_directories: false, include_directories: root,
  dependencies: [base, runtime, log, zookeeper_wire, zookeeper_ensemble])
zookeeper_node = declare_dependency(link_with: zookeeper_node_lib, include_directories: root,
  dependencies: [base, runtime, log, zookeeper_wire, zookeeper_ensemble])

# All of it, for who runs servers and clients.
zookeeper = declare_dependency(dependencies: [zookeeper_client, zookeeper_controller, zookeeper_node, zookeeper_wire])
