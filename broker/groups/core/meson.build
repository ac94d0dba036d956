# The pure core of the group coordinator: an archive of its own, so that the link list keeps the log and the seam out.
groups_lib = static_library('squall_groups',
  files(
    'admin.cc', 'assignors.cc', 'classic_group.cc', 'classic_in_consumer.cc', 'consumer_group.cc', 'consumer_heartbeat.cc', 'consumer_members.cc',
    'consumer_protocol.cc', 'consumer_repair.cc', 'consumer_replay.cc', 'consumer_target.cc', 'convert.cc', 'coordinator_key.cc', 'expiry.cc', 'group_coordinator.cc', 'heartbeat.cc', 'join.cc',
    'offsets.cc', 'rebalance.cc', 'replay.cc', 'sync.cc', 'transactional_offsets.cc', 'reserved_groups.cc', 'copied_offsets.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base, protocol])
groups = declare_dependency(link_with: groups_lib, include_directories: root, dependencies: [base, protocol])
