subdir('hosted')
subdir('launch')
subdir('polled')
subdir('process')
subdir('scrape')
subdir('sim')
harness_sources += files(
  'logged_batch.cc',
  'replica_content.cc',
  'server_log_line.cc',
)
