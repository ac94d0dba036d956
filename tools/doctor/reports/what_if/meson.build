what_if_report_files = files('what_if_report.cc')
what_if_report_files += custom_target('what_if_page_template', output: 'what_if_page_template.cc', capture: true,
  input: ['what_if.html', 'what_if.css', 'what_if.js', '../page/doctor_page.css', '../page/units.js',
    '../../../../reports/html/shared.css', '../../../../reports/html/shared.js', '../../../../reports/html/format.js'],
  command: [python, '-B', files('../../../../reports/html/embed.py'), 'what_if_page_template', '@INPUT@'])
what_if_report_lib = static_library('squall_what_if_report', what_if_report_files, override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: [base])
what_if_report = declare_dependency(link_with: [what_if_report_lib, reports_lib], include_directories: root, dependencies: [base])
