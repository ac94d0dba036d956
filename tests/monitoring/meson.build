test('monitoring', python, args: files('monitoring_test.py'), suite: 'clients', env: client_environment, timeout: 400,
  depends: [squall, squall_broker])
