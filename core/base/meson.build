base_lib = static_library('squall_base',
  files('assert.cc', 'config_text.cc', 'crc32c.cc', 'format_to.cc', 'ip_address.cc', 'json.cc', 'quote.cc', 'random.cc', 'reached.cc',
        'text.cc', 'types.cc', 'uuid.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [fmt, isal, nlohmann_json])
base = declare_dependency(link_with: base_lib, include_directories: root, dependencies: [fmt, nlohmann_json])
