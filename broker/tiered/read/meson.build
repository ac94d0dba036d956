broker_sources += files(
  'block_run.cc',
  'downloader.cc',
  'remote_cache.cc',
  'remote_reader.cc',
  'remote_restore.cc',
  'remote_search.cc',
  'segment_loader.cc',
  'timestamp_search.cc',
)
