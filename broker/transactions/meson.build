broker_sources += files(
  'marker_sender.cc',
  'transaction_service.cc',
  'transaction_shard.cc',
)
