subdir('application')
command_sources += files(
  'addresses.cc',
  'control_queue.cc',
  'gateway.cc',
  'input.cc',
  'live_outside.cc',
  'outside_nodes.cc',
  'pacer.cc',
  'ports.cc',
  'session.cc',
  'whole_file.cc',
)
