subdir('polled')
subdir('process')
subdir('scrape')
subdir('sim')
harness_sources += files(
  'cluster_view.cc',
  'logged_batch.cc',
  'replica_content.cc',
)
