message_visitors = custom_target('message_visitors',
  command: [python, '-B', files('visitors.py'), meson.project_source_root() / 'core/protocol', '@OUTDIR@', protocol_schemas],
  output: ['visitors_0.cc', 'visitors_1.cc', 'visitors_2.cc', 'visitors_3.cc'],
  depend_files: protocol_schemas + protocol_generator_parts)
visitors = static_library('visitors', message_visitors, implicit_include_directories: false,
  override_options: level_options['test'] + ['unity=off'], dependencies: [server_packages, headers['core']], build_by_default: false)
any_message = declare_dependency(link_with: libraries['messages'] + [visitors, test_codecs])
codec_peer = executable('codec_peer', files('codec_peer.cc'), kwargs: test_settings, dependencies: [any_message, server, headers['core']])
unit_programs += codec_peer
