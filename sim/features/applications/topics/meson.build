application_sources += files(
  'leader_fetcher.cc',
  'leader_logs.cc',
  'partition_copy.cc',
  'topic_copies.cc',
)
