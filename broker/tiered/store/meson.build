broker_sources += files(
  'aws_credentials.cc',
  'directory_store.cc',
  'object_store.cc',
  's3_client.cc',
  's3_errors.cc',
  's3_files.cc',
  's3_store.cc',
  's3_upload.cc',
  's3_xml.cc',
  'sigv4.cc',
  'store_io.cc',
  'store_settings.cc',
)
