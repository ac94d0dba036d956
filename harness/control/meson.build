command_sources += files(
  'control_commands.cc',
  'control_extension.cc',
  'control_queries.cc',
  'ctl.cc',
  'ctl_request.cc',
  'ctl_text.cc',
  'loopback_http.cc',
)
