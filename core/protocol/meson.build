subdir('messages')

# Under sanitizers the optimiser would take as long for the codecs of all messages as for half the product.
codec_options = get_option('b_sanitize') == 'none' ? [] : ['optimization=0']
# Compiled one by one, because g++ limits inlining in large units.
protocol_hot_messages_lib = static_library('squall_protocol_hot_messages', hot_codecs, protocol_headers,
  override_options: codec_options + ['unity=off'], implicit_include_directories: false, include_directories: root, dependencies: [base])
protocol_messages_lib = static_library('squall_protocol_messages', other_codecs, protocol_headers,
  override_options: codec_options, implicit_include_directories: false, include_directories: root, dependencies: [base])
protocol_cold_messages_lib = static_library('squall_protocol_cold_messages', cold_codecs, protocol_headers,
  override_options: cold_options, implicit_include_directories: false, include_directories: root, dependencies: [base])
protocol_lib = static_library('squall_protocol',
  files(
    'api.cc', 'compression.cc', 'error_code.cc', 'framing.cc', 'reader.cc', 'record.cc', 'record_batch.cc',
    'record_batch_builder.cc', 'record_reader.cc', 'request.cc', 'writer.cc', 'mirror_notes.cc'),
  protocol_headers, implicit_include_directories: false, include_directories: root, dependencies: [base, zlib, lz4, zstd, snappy])
protocol_sasl_lib = static_library('squall_protocol_sasl',
  files('sasl/crypto.cc', 'sasl/exchange.cc', 'sasl/jaas.cc', 'sasl/jwt.cc', 'sasl/oauthbearer.cc', 'sasl/plain.cc', 'sasl/scram.cc'),
  override_options: cold_options, implicit_include_directories: false, include_directories: root, dependencies: [base, openssl])
protocol = declare_dependency(link_with: [protocol_lib, protocol_sasl_lib, protocol_hot_messages_lib, protocol_messages_lib, protocol_cold_messages_lib],
  sources: protocol_headers, include_directories: root, dependencies: [base])

# Adds the codecs that only tests use.
protocol_unused_messages_lib = static_library('squall_protocol_unused_messages', unused_codecs, files('any_request.cc'), protocol_headers,
  override_options: test_options, implicit_include_directories: false, include_directories: root, dependencies: [base], build_by_default: false)
protocol_all = declare_dependency(link_with: protocol_unused_messages_lib, dependencies: [protocol])
