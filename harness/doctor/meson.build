doctor_command_files = files(
  'command_config.cc',
  'doctor.cc',
  'doctor_rounds.cc',
  'observed_scenario.cc',
  'prometheus_history.cc',
  'scenario_settings.cc',
)
doctor_command_lib = static_library('squall_doctor_command', doctor_command_files, override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: [commands, doctor, doctor_sources, doctor_history, doctor_page, doctor_reports])
doctor_command = declare_dependency(link_with: doctor_command_lib, include_directories: root,
  dependencies: [commands, doctor, doctor_sources, doctor_history, doctor_page, doctor_reports])
