broker_sources += files(
  'api_table.cc',
  'buffer_pool.cc',
  'connection_server.cc',
  'request_context.cc',
  'request_pipeline.cc',
  'server.cc',
)
