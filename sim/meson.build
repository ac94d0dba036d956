# Everything that one run needs. It never touches the host.
harness_sources = []
# The same, for code that does little or no work per request or record. It is optimised less.
harness_cold_sources = []
# Code that uses the host. tools/squall/meson.build makes a library of it.
command_sources = []
subdir('scenario')
subdir('verdict')
subdir('targets')
subdir('model')
subdir('engine')
subdir('features')
subdir('components')
subdir('runner')
subdir('search')
subdir('serve')
harness_cold_lib = static_library('squall_harness_cold', harness_cold_sources, override_options: cold_options,
  implicit_include_directories: false, include_directories: root,
  dependencies: [base, runtime, protocol, log, raft, raft_shell, broker, client, zookeeper, sim, supervisor, tomlplusplus, xxhash, re2, openssl])
harness_lib = static_library('squall_harness', harness_sources,
  implicit_include_directories: false, include_directories: root,
  dependencies: [base, runtime, protocol, log, raft, raft_shell, broker, client, zookeeper, sim, supervisor, tomlplusplus, xxhash, re2])
harness = declare_dependency(link_with: [harness_lib, harness_cold_lib, applications_lib, components_lib], include_directories: root,
  dependencies: [base, runtime, protocol, log, raft, raft_shell, broker, client, zookeeper, sim, supervisor, tomlplusplus])
