# Only the headers: http_client.cc loads the library when it is first needed.
curl = dependency('libcurl', version: '>=7.87').partial_dependency(compile_args: true, includes: true)
runtime_linux_lib = static_library('squall_runtime_linux',
  files('clock.cc', 'descriptor_budget.cc', 'directory.cc', 'errors.cc', 'event_log.cc', 'file.cc', 'file_cache.cc',
        'http_client.cc', 'detached_pool.cc', 'mounted_files.cc', 'tls/trust_roots.cc',
        'linux_world.cc', 'listener.cc', 'look_ups.cc', 'machine_meter.cc', 'mailbox.cc', 'offload.cc', 'reactor.cc', 'resolve.cc',
        'installation.cc', 'signals.cc', 'socket.cc', 'threads.cc',
        'tls/certificate.cc', 'tls/connection.cc', 'tls/credentials.cc', 'tls/kernel.cc', 'tls/session.cc', 'tls/stores.cc',
        'tls/revocation.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base, curl, runtime, openssl, threads])
runtime_linux = declare_dependency(link_with: runtime_linux_lib, include_directories: root,
  dependencies: [base, runtime, openssl, threads])
