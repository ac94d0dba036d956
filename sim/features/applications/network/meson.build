application_sources += files(
  'addresses.cc',
  'application_network.cc',
  'client_credentials.cc',
  'kafka_conversation.cc',
  'kafka_tap.cc',
  'relay.cc',
  'routes.cc',
  'seeded_crypto.cc',
  'test_authority.cc',
  'tls_terminator.cc',
)
