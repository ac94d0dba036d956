broker_sources += files(
  'replica_fetcher.cc',
  'replica_manager.cc',
  'replica_manager_isr.cc',
  'replication_service.cc',
  'scrubber.cc',
)
