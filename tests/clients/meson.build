# Real clients against squall-broker, over loopback. Each test starts its own broker on a free port and ends it.
# Without librdkafka the tests that use it are still registered, and fail.
rdkafka = dependency('rdkafka', required: get_option('tests'))
client_programs = [squall_broker]
if rdkafka.found()
  add_languages('c', native: false)
  client_programs += executable('idempotent', files('idempotent.c'), dependencies: rdkafka, native: false,
    c_args: '-Wno-gnu-statement-expression-from-macro-expansion')  # librdkafka's own macros
endif
client_environment = environment({'SQUALL_BUILD': meson.project_build_root(), 'PYTHONDONTWRITEBYTECODE': '1'})
client_environment.set('AWS_EC2_METADATA_DISABLED', 'true')
# These run clusters with sub-second timeouts, so no other test runs at the same time.
needs_quiet_machine = ['cluster', 'cluster_bad_input', 'groups', 'java', 'mirror', 'soak', 'storage_faults', 'zookeeper_mode']
foreach client : [['kcat', 300], ['python_kafka', 120], ['librdkafka', 300], ['kafkajs', 120], ['java', 300], ['groups', 300], ['consumer_protocol', 200], ['bad_input', 300], ['broken_files', 300], ['kafka_files', 120], ['zookeeper', 300],
    ['zookeeper_mode', 400], ['cluster', 600], ['cluster_bad_input', 300], ['soak', 300], ['storage_faults', 300], ['producer_history', 30], ['wire', 200], ['log_directories', 120], ['resource_limits', 900], ['control_requests', 300],
    ['transactions', 200], ['compaction', 200], ['cleaned_replicas', 300], ['metrics', 300], ['quotas', 60], ['admin', 200], ['mirror', 300]]
  test(client[0] == 'cluster' ? 'real cluster' : client[0], python, args: files(client[0] + '_test.py'), env: client_environment, timeout: client[1],
    suite: client[0] == 'soak' ? ['clients', 'long'] : 'clients',
    depends: client_programs + [squall], is_parallel: client[0] not in needs_quiet_machine)
endforeach
test('pytest plugin', python, args: files('pytest_plugin_test.py'), suite: 'clients', env: client_environment, timeout: 600,
  depends: [squall, squall_broker])
foreach name : ['serve', 'serve_address', 'serve_command', 'sample_applications', 'traffic_findings']
  test(name, python, args: files(name + '_test.py'), suite: 'clients', env: client_environment, timeout: 300, depends: [squall])
endforeach
foreach name : ['control_api', 'request_faults']
  test(name, python, args: files(name + '_test.py'), suite: 'clients', env: client_environment, timeout: 300, depends: [squall])
endforeach
test('pytest example', python, args: files('examples_test.py'), suite: 'clients', env: client_environment, timeout: 600,
  depends: [squall, squall_broker])
foreach example : [['junit example', ['Plain', '-k', 'test_only_'], []], ['junit packaging', 'Plain', ['long']], ['spring boot example', 'Spring', ['long']]]
  test(example[0], python, args: [files('junit_test.py'), example[1]], suite: ['clients'] + example[2], env: client_environment,
    timeout: 900, depends: [squall, squall_broker, launcher] + man_pages)
endforeach
foreach name, suites : {'Node': ['clients'], 'Go': ['clients', 'long']}
  test(name.to_lower() + ' example', python, args: [files('go_node_examples_test.py'), name], suite: suites, env: client_environment,
    timeout: 900, depends: [squall])
endforeach
test('damage sample', python, args: [files('damage_sample_test.py'), '-k', 'one_round'], suite: 'clients', env: client_environment,
  timeout: 300, depends: [squall_broker])
test('damage sample, all kinds', python, args: files('damage_sample_test.py'), suite: ['clients', 'long'], env: client_environment,
  timeout: 900, depends: [squall_broker])
test('cluster link', python, args: files('link_test.py'), suite: 'clients', env: client_environment, timeout: 300, depends: [squall_broker])
test('link warnings', python, args: files('link_warnings_test.py'), suite: 'clients', env: client_environment, timeout: 300, depends: [squall_broker])
test('first sequence', python, args: files('first_sequence_test.py'), suite: 'clients', env: client_environment, timeout: 300, depends: [squall])
hung_disk = shared_module('hung_disk', files('hung_disk.cc'), cpp_args: ['-U_FORTIFY_SOURCE'] + cpp.get_supported_arguments('-Qunused-arguments'),
  override_options: ['b_sanitize=none', 'optimization=0'])
test('threads', python, args: files('threads_test.py'), suite: 'clients', env: client_environment, timeout: 120, depends: [squall_broker, hung_disk])
test('application network', python, args: files('application_network_test.py'), suite: 'clients', env: client_environment, timeout: 300, depends: [squall])
foreach part, suites : {'Quick': ['clients'], 'Long': ['clients', 'long']}
  test('application security, ' + part.to_lower(), python, args: [files('application_security_test.py'), part], suite: suites,
    env: client_environment, timeout: 600, depends: [squall])
endforeach
test('framework examples', python, args: files('framework_examples_test.py'), suite: ['clients', 'long'], env: client_environment, timeout: 3000,
  depends: [squall])
