build_stamp_source = custom_target('build_stamp', input: 'stamp.py', output: 'stamp.cc', build_always_stale: true,
  command: [python, '-B', '@INPUT@', meson.project_version(), '@OUTPUT@', '@0@ (@1@ @2@)'.format(build_kind, cpp.get_id(), cpp.version())])
# A separate library, so that a new commit recompiles this file and no unity unit.
build_stamp = static_library('build_stamp', build_stamp_source,
  implicit_include_directories: false, include_directories: root, override_options: ['unity=off'])
