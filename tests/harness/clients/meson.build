test('client models', executable('client_models_test', files('compacted_keys_test.cc', 'partitioner_test.cc', 'profile_test.cc',
  'record_waivers_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [harness, gtest, gmock]), suite: 'unit')
test('client scenarios', python, args: [files('scenarios_test.py'), squall], suite: 'commands', timeout: 600)
