subdir('content')
subdir('logs')
harness_sources += files(
  'atlas.cc',
  'atlas_damage.cc',
  'atlas_polled.cc',
  'cluster_view.cc',
  'compacted_keys.cc',
  'damage_atlas.cc',
  'history.cc',
  'invariant_scope.cc',
  'payload.cc',
  'quiet_periods.cc',
  'sent_records.cc',
  'written_batches.cc',
)
