command_sources += files(
  'client_world.cc',
  'private_network.cc',
  'process_endpoints.cc',
  'process_faults.cc',
  'process_target.cc',
  'real_client.cc',
  'real_server.cc',
  'reserved_port.cc',
  'stop_signal.cc',
  'target_choice.cc',
)
