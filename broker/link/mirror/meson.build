broker_sources += files(
  'mirror_replica.cc',
  'mirror_service.cc',
  'source_fetcher.cc',
  'source_link.cc',
)
