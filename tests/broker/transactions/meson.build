test('transaction_coordinator', executable('transaction_coordinator_test', files('coordinator_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [transactions, gtest]), suite: 'unit')
