codec_settings = {'implicit_include_directories': false, 'dependencies': server_packages}
# Under sanitizers the optimiser would take as long for the codecs of all messages as for half the product.
unless_sanitized = build_kind == 'sanitizers' ? level_options['cold'] : []
# g++ limits inlining in large units.
one_by_one = cpp.get_id() == 'gcc' ? ['unity=off'] : []
codecs = [
  static_library('squall_hot_codecs', hot_codecs, protocol_headers, kwargs: codec_settings,
    override_options: level_options['innermost'] + unless_sanitized + one_by_one),
  static_library('squall_codecs', other_codecs, protocol_headers, kwargs: codec_settings, override_options: level_options['hot'] + unless_sanitized),
  static_library('squall_cold_codecs', cold_codecs, protocol_headers, kwargs: codec_settings, override_options: level_options['warm']),
]
test_codecs = static_library('squall_unused_codecs', unused_codecs, protocol_headers, kwargs: codec_settings,
  override_options: level_options['test'], build_by_default: false)
