language_sources = files(
  'document.cc',
  'error.cc',
  'impact_bounds.cc',
  'parse.cc',
  'parse_cluster.cc',
  'parse_fault.cc',
  'parse_workload.cc',
  'print.cc',
  'quantity.cc',
  'references.cc',
  'selector.cc',
  'settings.cc',
  'value.cc',
  'vocabulary.cc',
)
# Input handling: typed values, limits, properties files and overrides.
language_sources += files(
  'kafka_settings.cc',
  'limits.cc',
  'override.cc',
  'override_config.cc',
  'override_keys.cc',
  'parse_quantity.cc',
  'properties.cc',
  'properties_filter.cc',
  'text_limits.cc',
  'typed_text.cc',
)
