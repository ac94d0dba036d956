reports_sources = files(
  'commands/calibration_report.cc',
  'commands/error.cc',
  'commands/listing.cc',
  'commands/shrink_report.cc',
  'commands/test_report.cc',
  'compare/client_times.cc',
  'compare/comparison.cc',
  'compare/comparison_json.cc',
  'compare/fit_report.cc',
  'database/database.cc',
  'database/database_sweeps.cc',
  'database/failure_groups.cc',
  'database/impact_schema.cc',
  'database/reader.cc',
  'database/schema.cc',
  'database/statement.cc',
  'html/templates.cc',
  'run/application_output.cc',
  'run/cluster_json.cc',
  'run/cluster_text.cc',
  'run/component_report.cc',
  'run/diagnosis.cc',
  'run/impact_json.cc',
  'run/impact_text.cc',
  'run/json.cc',
  'run/perfetto.cc',
  'run/programs_report.cc',
  'run/real_run_report.cc',
  'run/seeds_impact.cc',
  'run/server_evidence_report.cc',
  'run/text.cc',
  'run/tier_report.cc',
  'run/waiver_report.cc',
  'run_page/run_page.cc',
  'sweep/differences.cc',
  'sweep/impact_summary.cc',
  'sweep/impact_text.cc',
  'sweep/junit.cc',
  'sweep/shards.cc',
  'sweep/sweep_json.cc',
  'sweep/sweep_junit.cc',
  'sweep/sweep_report.cc',
  'sweep_page/page.cc',
  'sweep_page/page_data.cc',
)

# The functions of html/templates.h. Each returns its first file, with the others included.
shared_assets = ['html/shared.css', 'html/shared.js', 'html/format.js', 'html/chart_theme.js', 'html/series_charts.js']
embedded = {
  'chart_js': ['/usr/share/javascript/chart.js/chart.min.js'],  # Debian's libjs-chart.js
  'comparison_template': ['compare/comparison.html', 'compare/comparison.js', shared_assets],
  'run_page_template': ['run_page/run_page.html', 'run_page/run_page.css', 'run_page/timeline.js', 'run_page/charts.js',
    'run_page/impact.js', 'run_page/cluster.js', 'run_page/programs.js', 'run_page/main.js', shared_assets],
  'sweep_page_template': ['sweep_page/page.html', 'sweep_page/page_failures.js', 'sweep_page/page_impact.js', shared_assets],
}
foreach name, inputs : embedded
  reports_sources += custom_target(name, input: inputs, output: name + '.cc', capture: true,
    command: [python, '-B', files('html/embed.py'), name, '@INPUT@'])
endforeach

reports_lib = static_library('squall_reports', reports_sources, override_options: cold_options,
  implicit_include_directories: false, include_directories: root, dependencies: [base, runtime, harness, sqlite])
reports = declare_dependency(link_with: reports_lib, include_directories: root, dependencies: [base, harness])

