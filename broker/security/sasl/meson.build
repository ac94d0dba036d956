broker_sources += files(
  'key_set.cc',
  'key_source.cc',
  'node_sasl.cc',
  'sasl_gate.cc',
  'sasl_session.cc',
  'token_validation.cc',
)
