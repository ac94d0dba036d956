pages = []
foreach page : ['comparison', 'page']
  pages += custom_target(page + '_template', input: ['embed.py', page + '.html'], output: page + '_template.cc', capture: true,
    command: [python, '-B', '@INPUT0@', '@INPUT1@'], depend_files: files('shared.css', 'shared.js', 'page_failures.js', 'page_impact.js'))
endforeach
subdir('run')
subdir('run_page')
reports_lib = static_library('squall_reports',
  files('comparison.cc', 'database.cc', 'database_sweeps.cc', 'failure_groups.cc', 'impact_schema.cc', 'junit.cc', 'schema.cc', 'statement.cc',
    'impact_summary.cc', 'impact_text.cc', 'page.cc', 'page_data.cc', 'reader.cc', 'shards.cc'), pages, run_page_sources, run_report_sources,
  implicit_include_directories: false, include_directories: root, dependencies: [base, harness, sqlite, nlohmann_json])
reports = declare_dependency(link_with: reports_lib, include_directories: root, dependencies: [base, harness, nlohmann_json])
