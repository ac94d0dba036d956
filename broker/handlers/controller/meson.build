broker_sources += files(
  'decided.cc',
  'denials.cc',
  'describe_quorum.cc',
  'envelope.cc',
  'mutation_quota.cc',
  'quorum.cc',
)
