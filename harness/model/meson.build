subdir('content')
subdir('logs')
harness_sources += files(
  'atlas.cc',
  'atlas_damage.cc',
  'atlas_polled.cc',
  'compacted_keys.cc',
  'history.cc',
  'payload.cc',
  'quiet_periods.cc',
)
