test('faults', executable('faults_test', files('faults_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [harness, gtest, gmock]),
  suite: 'unit', timeout: 300)
