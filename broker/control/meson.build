broker_sources += files(
  'confirm_leadership.cc',
  'control_plane.cc',
  'controller_channel.cc',
  'controller_watch.cc',
  'directory_reporter.cc',
  'lifecycle.cc',
  'producer_ids.cc',
)
