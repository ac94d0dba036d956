test('operator', executable('operator_test',
  files('language_test.cc', 'load_test.cc', 'settings_test.cc', 'steps_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [harness, reports, gtest, gmock]),
  env: {'SQUALL_SCENARIOS': meson.project_source_root() / 'scenarios'}, suite: 'unit', timeout: 900)
