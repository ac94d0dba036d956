command_sources += files(
  'open_metrics.cc',
  'scraper.cc',
  'simulated_endpoints.cc',
)
