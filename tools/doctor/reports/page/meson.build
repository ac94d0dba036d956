doctor_page_files = files('doctor_page.cc', 'trends.cc')
doctor_page_files += custom_target('doctor_page_template', output: 'doctor_page_template.cc', capture: true,
  input: ['doctor_page.html', 'doctor_page.css', 'units.js', 'findings.js', 'trends.js', 'flow_map.js', 'heat_map.js', 'outlook.js', 'main.js',
    '../../../../reports/html/shared.css', '../../../../reports/html/shared.js', '../../../../reports/html/format.js', '../../../../reports/html/chart_theme.js', '../../../../reports/html/series_charts.js'],
  command: [python, '-B', files('../../../../reports/html/embed.py'), 'doctor_page_template', '@INPUT@'])
doctor_page_lib = static_library('squall_doctor_page', doctor_page_files, override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: [base, doctor])
doctor_page = declare_dependency(link_with: [doctor_page_lib, reports_lib], include_directories: root, dependencies: [base, doctor])
