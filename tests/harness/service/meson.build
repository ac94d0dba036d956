test('service', executable('service_test', files('admin_waivers_test.cc', 'conformance_test.cc', 'exchange_tap_test.cc', 'quiet_periods_test.cc', 'security_test.cc', 'service_test.cc'),
  implicit_include_directories: false, override_options: test_options, link_with: build_stamp, dependencies: [commands, gtest, gmock]),
  suite: 'unit', timeout: 300)
