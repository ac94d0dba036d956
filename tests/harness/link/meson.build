test('committed log', executable('committed_log_test', files('committed_log_test.cc', 'link_waivers_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [harness, gtest]), suite: 'unit')
test('link scenarios', python, args: [files('scenarios_test.py'), squall], suite: 'clients', timeout: 600)
