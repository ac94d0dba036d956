test('component searches', python, args: [files('components_test.py'), squall], suite: 'commands', timeout: 900)
test('component regressions', squall, args: ['sweep', meson.current_source_dir() / 'regressions', '--failures', '0'],
  suite: 'commands', timeout: 300)
test('quorum search', squall, args: ['fuzz', '--focus', 'component:quorum', '--seeds', '1..200'], suite: 'commands', timeout: 900)
