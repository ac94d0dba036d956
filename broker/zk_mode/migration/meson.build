# The pure core of the migration from ZooKeeper mode: an archive of its own, so that the link list keeps the seam out.
migration_lib = static_library('squall_migration',
  files('copying.cc', 'greeting.cc', 'migration.cc', 'migration_znodes.cc', 'mirroring.cc', 'waiting.cc'), override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: [base, protocol, raft, zookeeper_controller])
migration = declare_dependency(link_with: migration_lib, include_directories: root, dependencies: [base, protocol, raft, zookeeper_controller])
