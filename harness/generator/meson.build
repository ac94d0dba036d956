# Writes scenario files, and uses nothing of the engine.
generator_lib = static_library('squall_generator',
  files(
    'api_feature.cc',
    'broker_features.cc',
    'choices.cc',
    'client_features.cc',
    'disk_patterns.cc',
    'fault_actions.cc',
    'fault_patterns.cc',
    'fault_schedule.cc',
    'generator.cc',
    'group_feature.cc',
    'metadata_features.cc',
    'operator_feature.cc',
    'stale_epoch_patterns.cc',
    'stale_replica_feature.cc',
    'storage_feature.cc',
    'table.cc',
    'topology.cc',
  ),
  override_options: cold_options, implicit_include_directories: false, include_directories: root, dependencies: [base])
generator = declare_dependency(link_with: generator_lib, include_directories: root, dependencies: [base])
