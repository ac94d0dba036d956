# Each target takes any bytes. Every build replays the corpus and mutations of it; with -Dfuzz=true (clang) libFuzzer searches
# on from there for a fixed number of inputs.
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
replay_main = static_library('replay_main', files('replay_main.cc'), kwargs: test_settings, dependencies: [server_packages, headers['core']])
foreach name, runs : fuzz_runs
  corpus = meson.current_source_dir() / 'corpus' / name
  uses = [product, headers[name == 'scenario' ? 'simulator' : 'server'], name == 'decode_request' ? any_message : []]
  replay = executable('replay_' + name, files(name + '.cc'), kwargs: test_settings, link_whole: replay_main, dependencies: uses)
  unit_programs += replay
  test('replay ' + name, replay, args: [corpus], suite: 'unit')
  if get_option('fuzz')
    fuzzer = executable('fuzz_' + name, files(name + '.cc'), kwargs: test_settings, dependencies: uses, link_args: ['-fsanitize=fuzzer'])
    unit_programs += fuzzer
    test('fuzz ' + name, python, args: [files('run.py'), fuzzer, corpus, '600', '--runs', (runs / 5).to_string(), '--full-runs', runs.to_string()],
      suite: 'fuzz', timeout: 660)
  endif
endforeach
