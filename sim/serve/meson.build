command_sources += files(
  'control_queue.cc',
  'gateway.cc',
  'input.cc',
  'live_outside.cc',
  'outside_nodes.cc',
  'ports.cc',
  'serve_address.cc',
  'session.cc',
  'whole_file.cc',
)
