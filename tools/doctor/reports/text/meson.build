# A library of its own, because it needs nothing of the harness.
doctor_report_files = files(
  'doctor_json.cc',
  'doctor_text.cc',
  'outlook_report.cc',
)
doctor_reports_lib = static_library('squall_doctor_reports', doctor_report_files, override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: [base, doctor])
doctor_reports = declare_dependency(link_with: doctor_reports_lib, include_directories: root, dependencies: [base, doctor])
