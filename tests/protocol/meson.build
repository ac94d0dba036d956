test('record_batch', executable('record_batch_test',
  files('compression_test.cc', 'record_batch_peer_test.cc', 'record_batch_test.cc'),
  cpp_args: ['-DRECORD_BATCH_PEER="@0@"'.format(meson.current_source_dir() / 'record_batch_peer.py')],
  implicit_include_directories: false, override_options: test_options, dependencies: [protocol, gtest]), suite: 'unit')

message_visitors = custom_target('message_visitors',
  command: [python, '-B', files('visitors.py'), meson.project_source_root() / 'core/protocol', '@OUTDIR@', protocol_schemas],
  output: ['visitors_0.cc', 'visitors_1.cc', 'visitors_2.cc', 'visitors_3.cc'],
  depend_files: protocol_schemas + protocol_generator_parts)
any_message_lib = static_library('any_message', files('all_messages.cc', 'random_fields.cc'), message_visitors,
  implicit_include_directories: false, override_options: test_options + ['unity=off'], dependencies: [protocol], build_by_default: false)
any_message = declare_dependency(link_with: any_message_lib, dependencies: [protocol_all])

test('messages', executable('message_test', files('api_test.cc', 'framing_test.cc', 'message_property_test.cc', 'reader_writer_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [any_message, gtest]), suite: 'unit', timeout: 120)

test('codec_peer', python, args: ['-B', files('codec_peer_test.py'), executable('codec_peer', files('codec_peer.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [any_message])], suite: 'unit', timeout: 120)
test('schema_facts', python, args: ['-B', files('schema_facts_test.py')], suite: 'unit')
test('generator', python, args: ['-B', files('generator_test.py'), meson.project_source_root() / 'core/protocol'], suite: 'unit')
