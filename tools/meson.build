subdir('version')

# squall/ has no meson.build, because the program takes that name in the build directory.
command_sources += files(
  'squall/calibrate/calibrate.cc',
  'squall/calibrate/calibrate_brokers.cc',
  'squall/calibrate/calibrate_machine.cc',
  'squall/calibrate/calibrate_target.cc',
  'squall/calibrate/calibrate_znodes.cc',
  'squall/calibrate/calibration.cc',
  'squall/calibrate/measurements.cc',
  'squall/calibrate/profile_fit.cc',
  'squall/commands/application_extension.cc',
  'squall/commands/chain_run.cc',
  'squall/commands/list.cc',
  'squall/commands/program_runs.cc',
  'squall/commands/progress.cc',
  'squall/commands/replay_source.cc',
  'squall/commands/report.cc',
  'squall/commands/run.cc',
  'squall/commands/run_output.cc',
  'squall/commands/serve.cc',
  'squall/commands/serve_extensions.cc',
  'squall/commands/server_log_option.cc',
  'squall/commands/shrink.cc',
  'squall/commands/trials.cc',
  'squall/compare/client_failover.cc',
  'squall/compare/client_grid.cc',
  'squall/compare/compare.cc',
  'squall/compare/compare_setup.cc',
  'squall/compare/compare_targets.cc',
  'squall/compare/compare_timeouts.cc',
  'squall/compare/grid.cc',
  'squall/compare/phases.cc',
  'squall/control/control_commands.cc',
  'squall/control/control_extension.cc',
  'squall/control/control_queries.cc',
  'squall/control/ctl.cc',
  'squall/control/ctl_request.cc',
  'squall/control/ctl_text.cc',
  'squall/control/loopback_http.cc',
  'squall/fuzz/cluster_runs.cc',
  'squall/fuzz/component_runs.cc',
  'squall/fuzz/fuzz.cc',
  'squall/fuzz/program_search.cc',
  'squall/host/assert_report.cc',
  'squall/host/bundle.cc',
  'squall/host/child_runs.cc',
  'squall/host/exit_codes.cc',
  'squall/host/freed_memory.cc',
  'squall/host/library.cc',
  'squall/host/memory_limit.cc',
  'squall/host/out_of_memory.cc',
  'squall/host/output_paths.cc',
  'squall/sweep/compiler_counters.cc',
  'squall/sweep/differential.cc',
  'squall/sweep/explorer.cc',
  'squall/sweep/run_folders.cc',
  'squall/sweep/scenario_runs.cc',
  'squall/sweep/sweep.cc',
  'squall/sweep/sweep_findings.cc',
  'squall/sweep/sweep_jobs.cc',
  'squall/sweep/sweep_loop.cc',
  'squall/sweep/sweep_programs.cc',
  'squall/sweep/sweep_results.cc',
  'squall/sweep/sweep_variants.cc',
  'squall/test/baseline.cc',
  'squall/test/fault_search.cc',
  'squall/test/learned_facts.cc',
  'squall/test/test.cc',
  'squall/test/test_request.cc',
)
doctor_command_sources = files(
  'squall/doctor/doctor.cc',
  'squall/doctor/doctor_rounds.cc',
  'squall/doctor/observed_scenario.cc',
  'squall/doctor/scenario_text.cc',
  'squall/doctor/source_credentials.cc',
  'squall/doctor/what_if/answer.cc',
  'squall/doctor/what_if/experiment.cc',
  'squall/doctor/what_if/experiment_scenario.cc',
  'squall/doctor/what_if/model_hardware.cc',
  'squall/doctor/what_if/model_layout.cc',
  'squall/doctor/what_if/model_load.cc',
  'squall/doctor/what_if/model_settings.cc',
  'squall/doctor/what_if/questions.cc',
  'squall/doctor/what_if/simulate.cc',
  'squall/doctor/what_if/what_if.cc',
)

# Everything of `squall` except main() and the build stamp, so that tests can supply their own.
command_dependencies = [harness, reports, runtime_linux, fmt, cpp_httplib, openssl, threads]
commands_lib = static_library('squall_commands', command_sources, override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: command_dependencies)
commands = declare_dependency(link_with: commands_lib, include_directories: root, dependencies: command_dependencies)

doctor_command_dependencies = [commands, doctor, doctor_sources, doctor_history, doctor_page, doctor_reports, what_if_report]
doctor_command_lib = static_library('squall_doctor_command', doctor_command_sources, override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: doctor_command_dependencies)
doctor_command = declare_dependency(link_with: doctor_command_lib, include_directories: root, dependencies: doctor_command_dependencies)

squall_broker = executable('squall-broker', files('broker/main.cc', 'broker/format.cc', 'broker/link.cc', 'broker/login.cc', 'broker/zookeeper.cc', 'broker/check_cluster.cc', 'broker/restore.cc'), override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: [broker, zookeeper_node, runtime_linux, cli11], link_with: build_stamp, install: true)
# Not linked for any symbol of its own: it takes the place of malloc (docs/adr/0013-mimalloc-under-the-simulator.md). Sanitizers bring theirs,
# and the option 'poison' needs glibc's.
allocator = get_option('b_sanitize') == 'none' and not get_option('poison') ? ['-Wl,--push-state,--no-as-needed', '-lmimalloc', '-Wl,--pop-state'] : []
# What tools/profiled needs to lay the code out anew (docs/adr/0016-laid-out-by-bolt.md).
relocations = get_option('b_sanitize') == 'none' ? ['-Wl,--emit-relocs', '-Wl,-z,now'] : []
# For each of 10,000 symbols, the dynamic loader searches the libraries in this order at every start. These define most of them.
searched_first = []
if get_option('b_sanitize') == 'none'
  searched_first = ['-Wl,--push-state,--no-as-needed', '-lcrypto', '-lstdc++', '-lsqlite3', '-lssl', '-Wl,--pop-state']
endif
squall = executable('squall', files('squall/main.cc'), override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: [commands, doctor_command, cli11],
  link_with: build_stamp, link_args: allocator + searched_first + relocations, install: true)
