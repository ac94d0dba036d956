# The client of an ensemble, of ZooKeeper's or of ours.
zookeeper_client_lib = static_library('squall_zookeeper_client',
  files('connection.cc', 'session.cc', 'watches.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base, runtime, zookeeper_wire])
zookeeper_client = declare_dependency(link_with: zookeeper_client_lib, include_directories: root, dependencies: [base, runtime, zookeeper_wire])
