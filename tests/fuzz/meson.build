# Each target takes any bytes. Every build replays the corpus and mutations of it; with -Dfuzz=true (clang) libFuzzer searches
# on from there for a fixed number of inputs.
targets = {
  'acl_identity': [broker],
  'record_batch': [protocol],
  'properties': [broker],
  'decode_request': [protocol_all],
  'remote_segment': [broker],
  's3_response': [broker],
  'sasl': [broker],
  'scenario': [harness],
  'recovery': [log, sim],
  'tls_settings': [broker, runtime_linux],
  'zookeeper_frame': [zookeeper_wire],
}
# Inputs under tools/test --full. Other runs take a fifth as many, in 30 seconds or less each.
fuzz_runs = {
  'acl_identity': 100000,
  'decode_request': 300000,
  'properties': 1000,
  'record_batch': 600000,
  'recovery': 35000,
  'remote_segment': 100000,
  's3_response': 10000,
  'sasl': 30000,
  'scenario': 60000,
  'tls_settings': 5000,
  'zookeeper_frame': 600000,
}
foreach name, libraries : targets
  corpus = meson.current_source_dir() / 'corpus' / name
  test('replay ' + name, executable('replay_' + name, files(name + '.cc', 'replay_main.cc'), implicit_include_directories: false, override_options: test_options,
    dependencies: [base] + libraries), args: [corpus], suite: 'unit')
  if get_option('fuzz')
    fuzzer = executable('fuzz_' + name, files(name + '.cc'), implicit_include_directories: false, override_options: test_options, dependencies: [base] + libraries,
      link_args: ['-fsanitize=fuzzer'])
    test('fuzz ' + name, python, args: [files('run.py'), fuzzer, corpus, '600', '--runs', (fuzz_runs[name] / 5).to_string(),
      '--full-runs', fuzz_runs[name].to_string()], suite: 'fuzz', timeout: 660)
  endif
endforeach
