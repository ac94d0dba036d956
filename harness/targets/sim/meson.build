harness_sources += files(
  'branching.cc',
  'disk_faults.cc',
  'hardware.cc',
  'link_faults.cc',
  'message_log.cc',
  'replica_files.cc',
  'run_scenario.cc',
  'server_process.cc',
  'simulated_faults.cc',
  'simulated_nodes.cc',
  'simulator_target.cc',
  'zookeeper_process.cc',
)
