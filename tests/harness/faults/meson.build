test('faults', executable('faults_test', files('faults_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [harness, gtest, gmock]),
  suite: 'unit', timeout: 300)
test('fault composition', executable('composition_test',
  files('message_hold_test.cc', 'mixed_kinds_test.cc', 'same_kind_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [harness, gtest, gmock]),
  suite: 'unit', timeout: 300)
foreach name : ['grey/slow_disk_of_leader', 'replication/throttled_rebuild', 'requests/held_end_txn']
  test(name, squall, args: ['run', name, '--seeds', '1..2', '--brief'], suite: 'commands', timeout: 120)
endforeach
