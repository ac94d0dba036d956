test('group_audit', executable('group_audit_test', files('coordinator_audit_test.cc', 'member_progress_test.cc'),
  implicit_include_directories: false, override_options: test_options, link_with: build_stamp, dependencies: [commands, gtest, gmock]),
  suite: 'unit', timeout: 120)
