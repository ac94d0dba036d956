command_sources += files(
  'kafka_launcher.cc',
  'launcher.cc',
  'layout.cc',
  'node_setup.cc',
  'run_directory.cc',
  'squall_launcher.cc',
)
