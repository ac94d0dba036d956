supervisor_sources = files(
  'host.cc',
  'no_virtual_host.cc',
  'socket_table.cc',
  'real/child_process.cc',
  'real/keeper.cc',
  'real/loopback.cc',
  'real/pacer.cc',
  'real/real_host.cc',
  'real/temporary_directory.cc',
)
if host_machine.cpu_family() == 'x86_64'
  supervisor_sources += files(
    'virtual/call.cc',
    'virtual/call_table.cc',
    'virtual/clock_calls.cc',
    'virtual/clock_page.cc',
    'virtual/core_pin.cc',
    'virtual/file_calls.cc',
    'virtual/futex.cc',
    'virtual/launch.cc',
    'virtual/machine.cc',
    'virtual/namespaces.cc',
    'virtual/poll_calls.cc',
    'virtual/process_calls.cc',
    'virtual/processes.cc',
    'virtual/signals.cc',
    'virtual/socket_calls.cc',
    'virtual/storage_calls.cc',
    'virtual/storage_decoder.cc',
    'virtual/system_files.cc',
    'virtual/tcp.cc',
    'virtual/timers.cc',
    'virtual/tracee.cc',
    'virtual/transfer_calls.cc',
    'virtual/udp.cc',
    'virtual/virtual_host.cc',
    'virtual/watchdog.cc',
  )
endif
# Nearly all of its time is spent in the kernel.
supervisor_lib = static_library('squall_supervisor', supervisor_sources, override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: [base, xxhash])
supervisor = declare_dependency(link_with: supervisor_lib, include_directories: root, dependencies: [base])
