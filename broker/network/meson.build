broker_sources += files(
  'buffer_pool.cc',
  'connection_server.cc',
  'request_context.cc',
  'server.cc',
)
