harness_cold_sources += files(
  'override.cc',
  'override_keys.cc',
)
