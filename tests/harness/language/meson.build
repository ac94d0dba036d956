# Scenario files as input: values, limits, properties files and overrides.
test('scenario input', executable('scenario_input_test',
  files('key_reference_test.cc', 'override_test.cc', 'properties_test.cc', 'typed_values_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [harness, reports, gtest, gmock]),
  suite: 'unit', timeout: 120)
test('scenario files', python, args: [files('files_test.py'), squall], suite: 'clients', timeout: 300)
