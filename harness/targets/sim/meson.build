harness_sources += files(
  'branching.cc',
  'disk_faults.cc',
  'hardware.cc',
  'message_log.cc',
  'replica_files.cc',
)
