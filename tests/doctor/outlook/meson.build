test('doctor outlook algorithms', executable('outlook_test', files('algorithms_test.cc'), implicit_include_directories: false,
  override_options: test_options, dependencies: [doctor, gtest, gmock]), suite: 'unit', timeout: 120)
