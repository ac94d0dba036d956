# The pure core of the transaction coordinator. It links neither the log nor the runtime.
transactions_lib = static_library('squall_transactions',
  files('end_transaction.cc', 'init_producer.cc', 'transaction.cc', 'transaction_coordinator.cc'),
  implicit_include_directories: false, include_directories: root, dependencies: [base, protocol])
transactions = declare_dependency(link_with: transactions_lib, include_directories: root, dependencies: [base, protocol])
