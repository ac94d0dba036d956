broker_sources += files(
  'broker_metrics.cc',
  'connection_metrics.cc',
  'metric_catalogue.cc',
  'metrics_server.cc',
  'metrics_text.cc',
  'traffic_metrics.cc',
)
