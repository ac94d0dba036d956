broker_sources += files(
  'marker_writer.cc',
  'transaction_verifier.cc',
)
