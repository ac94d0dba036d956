# The pure core of the replica fetchers: an archive of its own, so that it cannot link the log or the World.
replication_lib = static_library('squall_replication', files('fetch_planner.cc', 'fetch_source.cc', 'replication_wire.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base, protocol, partition_core])
replication = declare_dependency(link_with: replication_lib, include_directories: root, dependencies: [base, protocol, partition_core])
