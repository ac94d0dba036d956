broker_sources += files(
  'decided.cc',
  'describe_quorum.cc',
  'envelope.cc',
  'quorum.cc',
)
