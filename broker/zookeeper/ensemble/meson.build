# The pure core of an ensemble: an archive of its own, so that the link list keeps the seam out.
zookeeper_ensemble_lib = static_library('squall_zookeeper_ensemble',
  files(
    'leader/decide.cc', 'leader/outlook.cc', 'leader/session_tracker.cc',
    'server/answers.cc', 'server/asking.cc', 'server/clients.cc', 'server/ordering.cc', 'server/server.cc',
    'tree/image.cc', 'tree/path.cc', 'tree/tree.cc', 'tree/watch_table.cc',
    'zab/broadcast.cc', 'zab/election.cc', 'zab/follower.cc', 'zab/history.cc', 'zab/leader.cc', 'zab/zab.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base, zookeeper_wire])
zookeeper_ensemble = declare_dependency(link_with: zookeeper_ensemble_lib, include_directories: root, dependencies: [base, zookeeper_wire])
