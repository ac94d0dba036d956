runtime_lib = static_library('squall_runtime',
  files('events.cc', 'fiber.cc', 'http.cc', 'io.cc', 'job.cc', 'loggers.cc', 'metric_page.cc', 'metrics.cc', 'product_event.cc', 'scheduler.cc', 'stack_pool.cc',
        'security_protocol.cc', 'timer_heap.cc', 'tls.cc', 'wait_queue.cc', 'remote_files.cc', 'jks.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base, boost_context, openssl])
runtime = declare_dependency(link_with: runtime_lib, include_directories: root, dependencies: [base, boost_context])

subdir('linux')
