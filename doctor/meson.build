# Pure functions of an observation. They use neither the host nor the simulator.
doctor_files = files(
  'model/report.cc',
  'model/series.cc',
  'model/series_set.cc',
  'model/units.cc',
  'outlook/baseline.cc',
  'outlook/forecast.cc',
  'outlook/forecast_inputs.cc',
  'outlook/journal.cc',
  'outlook/look_ahead.cc',
  'outlook/rebalance.cc',
  'outlook/robust.cc',
  'outlook/signals.cc',
)
doctor_lib = static_library('squall_doctor', doctor_files, override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: [base])
doctor = declare_dependency(link_with: doctor_lib, include_directories: root, dependencies: [base])
