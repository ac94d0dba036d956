# ZooKeeper's wire: an archive of its own, for servers, clients and the pure cores alike.
zookeeper_wire_lib = static_library('squall_zookeeper_wire',
  files('error_code.cc', 'frame.cc', 'jute.cc', 'multi.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base])
zookeeper_wire = declare_dependency(link_with: zookeeper_wire_lib, include_directories: root, dependencies: [base])
