test('reports', executable('reports_test', files('comparison_test.cc', 'database_test.cc', 'failure_groups_test.cc', 'impact_summary_test.cc', 'junit_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [reports, sqlite, gtest, gmock]), suite: 'unit', timeout: 120)
foreach name : ['sweep_impact', 'sweep_vary', 'upgrade']
  test('reports ' + name, python, args: [files(name + '_test.py')], env: {'SQUALL': squall.full_path()}, depends: [squall], suite: 'clients', timeout: 300)
endforeach
test('doctor page', python, args: [files('doctor_page_test.py'), squall], suite: 'clients', timeout: 300)
