subdir('version')
squall_broker = executable('squall-broker', files('squall_broker.cc', 'squall_broker_zookeeper.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [broker, zookeeper_node, runtime_linux, cli11], link_with: build_stamp, install: true)
# Not linked for any symbol of its own: it takes the place of malloc (docs/adr/0013-mimalloc-under-the-simulator.md). Sanitizers bring theirs,
# and the option 'poison' needs glibc's.
allocator = get_option('b_sanitize') == 'none' and not get_option('poison') ? ['-Wl,--push-state,--no-as-needed', '-lmimalloc', '-Wl,--pop-state'] : []
# What tools/profiled needs to lay the code out anew (docs/adr/0016-laid-out-by-bolt.md).
relocations = get_option('b_sanitize') == 'none' ? ['-Wl,--emit-relocs', '-Wl,-z,now'] : []
sweep_sources = files(
  'squall/child_runs.cc',
  'squall/explorer.cc',
  'squall/fault_ledger.cc',
  'squall/report.cc',
  'squall/sweep.cc',
  'squall/sweep_findings.cc',
  'squall/sweep_jobs.cc',
  'squall/sweep_json.cc',
  'squall/sweep_junit.cc',
  'squall/sweep_report.cc',
  'squall/sweep_results.cc',
  'squall/sweep_variants.cc',
)
command_sources = files(
  'squall/assert_report.cc',
  'squall/bundle.cc',
  'squall/calibrate.cc',
  'squall/calibrate_brokers.cc',
  'squall/calibrate_machine.cc',
  'squall/calibrate_znodes.cc',
  'squall/calibration.cc',
  'squall/compare.cc',
  'squall/compare_run.cc',
  'squall/compare_setup.cc',
  'squall/compare_timeouts.cc',
  'squall/freed_memory.cc',
  'squall/library.cc',
  'squall/list.cc',
  'squall/output_paths.cc',
  'squall/replay_source.cc',
  'squall/run.cc',
  'squall/run_output.cc',
  'squall/seeds_impact.cc',
  'squall/shrink.cc',
  'squall/step_back.cc',
  'squall/trial.cc',
  'squall/trials.cc',
  'squall/verify.cc',
  'squall/whole_file.cc',
)
command_dependencies = [scenarios, reports, runtime_linux, fmt, nlohmann_json]
# Everything except main() and the build stamp, so that tests can supply their own.
commands_lib = static_library('squall_commands', command_sources, sweep_sources,
  implicit_include_directories: false, include_directories: root, dependencies: command_dependencies)
squall = executable('squall', files('squall/main.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [command_dependencies, cli11],
  link_with: [commands_lib, build_stamp], link_args: allocator + relocations, install: true)
