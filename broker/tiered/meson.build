broker_sources += files(
  'metadata/metadata_consumer.cc',
  'metadata/metadata_records.cc',
  'metadata/metadata_topic.cc',
  'metadata/remote_partition.cc',
  'segment_layout.cc',
  'tiered_storage.cc',
  'upload/orphan_sweep.cc',
  'upload/remote_cleaner.cc',
  'upload/remote_policy.cc',
  'upload/segment_adoption.cc',
  'upload/segment_scanner.cc',
  'upload/stored_segment.cc',
  'upload/task_queue.cc',
  'upload/uploader.cc',
)
subdir('read')
