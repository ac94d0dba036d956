test('application findings', executable('application_test', files('traffic_monitor_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [harness, reports, gtest]), suite: 'unit', timeout: 300)
