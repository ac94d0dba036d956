test('acls', python, args: files('acl_test.py'), suite: 'clients', env: client_environment, timeout: 300, depends: [squall_broker])
test('tls', python, args: files('tls_test.py'), suite: 'clients', env: client_environment, timeout: 600, depends: [squall_broker])
test('sasl', python, args: files('sasl_test.py'), suite: 'clients', env: client_environment, timeout: 600, depends: [squall_broker, squall])
test('secured cluster', python, args: files('cluster_test.py'), suite: 'clients', env: client_environment, timeout: 600, depends: [squall_broker, squall])
