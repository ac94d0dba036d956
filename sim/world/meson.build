# Most of a run's time is spent here, and g++ stops inlining early in a large unit.
sim_args = cpp.get_id() == 'gcc' ? ['--param=inline-unit-growth=200'] : []
sim_lib = static_library('squall_sim',
  files('blocking_call.cc', 'chunk.cc', 'clock.cc', 'connection_faults.cc', 'fault_waiters.cc', 'node_faults.cc',
    'device.cc', 'directory.cc', 'disk.cc', 'disk_faults.cc', 'durability.cc', 'event_queue.cc', 'extents.cc', 'file.cc', 'file_image.cc',
    'ledger.cc', 'network.cc', 'network_faults.cc', 'node.cc', 'node_world.cc', 'object_store.cc', 'page_cache.cc',
    'padding.cc', 'scaled_cache.cc', 's3_bucket.cc', 'prices.cc', 'profile.cc', 'scheduler.cc', 'scratch_world.cc',
    'simulation.cc', 'socket.cc', 'stream.cc', 'thread_pools.cc', 'tls.cc', 'tls_store.cc', 'trace.cc'), cpp_args: sim_args,
  implicit_include_directories: false, include_directories: root, dependencies: [base, runtime, lz4, xxhash])
sim = declare_dependency(link_with: sim_lib, include_directories: root, dependencies: [base, runtime])
