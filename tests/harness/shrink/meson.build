test('shrink', executable('shrink_test', files('../shrink_test.cc', 'applications_test.cc', 'chain_test.cc', 'component_shrink_test.cc', 'edits_test.cc', 'flaky_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [harness, gtest, gmock]),
  suite: 'unit', timeout: 300)
