raft_lib = static_library('squall_raft',
  files(
    'controller/acls.cc',
    'controller/alter_partition.cc', 'controller/configs.cc', 'controller/controller.cc', 'controller/decision.cc', 'controller/directories.cc',
    'controller/elections.cc', 'controller/feature_support.cc', 'controller/features.cc', 'controller/heartbeat.cc', 'controller/leadership.cc', 'controller/migration.cc',
    'controller/partition_change.cc', 'controller/partitions.cc', 'controller/placement.cc', 'controller/producer_ids.cc',
    'controller/quotas.cc', 'controller/reassignment.cc', 'controller/registration.cc', 'controller/sessions.cc', 'controller/submit.cc',
    'controller/scram_credentials.cc',
    'controller/topics.cc',
    'controller/link_reports.cc', 'controller/links.cc', 'controller/mirror_partitions.cc', 'controller/mirror_states.cc', 'metadata/links.cc',
    'metadata/image_builder.cc', 'metadata/image_checks.cc', 'metadata/image_records.cc', 'metadata/metadata_image.cc',
    'metadata/mirror_end.cc',
    'metadata/record_version.cc', 'metadata/replay_nodes.cc',
    'quorum/control_records.cc', 'quorum/epoch.cc', 'quorum/fetch_follower.cc', 'quorum/fetch_leader.cc', 'quorum/invariants.cc', 'quorum/leader.cc',
    'quorum/log_index.cc', 'quorum/poll.cc', 'quorum/quorum.cc', 'quorum/quorum_state.cc', 'quorum/requests.cc', 'quorum/snapshot.cc', 'quorum/tally.cc',
    'quorum/transitions.cc', 'quorum/vote.cc', 'quorum/voter_set.cc', 'quorum/voters.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base, protocol])
raft = declare_dependency(link_with: raft_lib, include_directories: root, dependencies: [base, protocol])
