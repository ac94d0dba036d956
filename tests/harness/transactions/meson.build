test('transaction checks', executable('transaction_checks_test', files('checks_test.cc', 'language_test.cc', 'run_test.cc'),
  implicit_include_directories: false, override_options: test_options, link_with: build_stamp, dependencies: [commands, gtest, gmock]),
  env: {'SQUALL_SCENARIOS': meson.project_source_root() / 'scenarios'}, suite: 'unit', timeout: 600)
