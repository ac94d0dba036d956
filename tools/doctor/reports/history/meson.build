doctor_history_lib = static_library('squall_doctor_history', files('history_database.cc'), override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: [base, doctor, reports, sqlite])
doctor_history = declare_dependency(link_with: doctor_history_lib, include_directories: root, dependencies: [doctor, reports])
