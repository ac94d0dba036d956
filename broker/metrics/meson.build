broker_sources += files(
  'broker_metrics.cc',
  'metrics_server.cc',
  'metrics_text.cc',
)
