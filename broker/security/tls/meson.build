broker_sources += files(
  'node_tls.cc',
  'principal_mapper.cc',
  'tls_metrics.cc',
)
