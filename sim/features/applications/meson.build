# The only feature that uses the host: it runs programs, and reads and writes their files.
application_sources = []
subdir('feed')
subdir('network')
subdir('outcome')
subdir('programs')
subdir('result')
subdir('topics')
subdir('traffic')
application_sources += files(
  'application_phases.cc',
  'applications_feature.cc',
)
applications_lib = static_library('squall_applications', application_sources, override_options: cold_options,
  implicit_include_directories: false, include_directories: root,
  dependencies: [base, runtime, protocol, raft, broker, client, sim, supervisor, tomlplusplus, xxhash, re2, openssl])
