# The znode controller: an archive of its own, so that the link list keeps the seam and the session's client out.
zookeeper_controller_lib = static_library('squall_zookeeper_controller',
  files(
    'broker_znode.cc', 'brokers.cc', 'candidacy.cc', 'cluster.cc', 'control_batch.cc', 'controller.cc', 'creation.cc', 'deletion.cc',
    'elections.cc', 'isr.cc', 'json.cc', 'moves.cc', 'moving.cc', 'preferred.cc', 'rewrite.cc', 'takeover.cc', 'work.cc', 'znodes.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base, protocol, zookeeper_wire])
zookeeper_controller = declare_dependency(link_with: zookeeper_controller_lib, include_directories: root,
  dependencies: [base, protocol, zookeeper_wire])
