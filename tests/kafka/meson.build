# Tests that run Apache Kafka next to Squall. Only `tools/test --kafka` and `--full` download Kafka and run them.
kafka_tests = [
  'acl',
  'admin',
  'cleaner',
  'differential',
  'directory',
  'doctor',
  'exactly_once',
  'link',
  'replacement',
  'properties',
  'reassignment',
  'reserved_groups',
  'sasl',
  'security',
  'served',
  'stored_settings',
  'target',
  'tls',
  'transactions',
  'verify',
]
foreach name : kafka_tests
  test('kafka ' + name, python, args: files(name + '_test.py'), suite: 'kafka', env: client_environment, timeout: 1500,
    depends: client_programs + [squall], is_parallel: false)
endforeach
