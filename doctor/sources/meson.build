# The doctor's sources. They use the host's files, clock and network.
doctor_sources_files = files(
  'admin_groups.cc',
  'admin_history.cc',
  'admin_sampler.cc',
  'admin_session.cc',
  'admin_snapshot.cc',
  'endpoints.cc',
  'exposition.cc',
  'failure_log.cc',
  'http.cc',
  'jmx_names.cc',
  'jmx_translation.cc',
  'metrics_file.cc',
  'node_ids.cc',
  'observe.cc',
  'prometheus.cc',
  'raw_metrics.cc',
)
doctor_sources_lib = static_library('squall_doctor_sources', doctor_sources_files, override_options: cold_options,
  implicit_include_directories: false, include_directories: root,
  dependencies: [base, runtime, runtime_linux, protocol, client, doctor, fmt, zlib, xxhash, cpp_httplib, threads])
doctor_sources = declare_dependency(link_with: doctor_sources_lib, include_directories: root,
  dependencies: [base, runtime, runtime_linux, protocol, client, doctor, fmt, zlib, xxhash, cpp_httplib, threads])
