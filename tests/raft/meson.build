raft_controller_test = executable('raft_controller_test',
  files('controller/brokers_test.cc', 'controller/elections_test.cc', 'controller/min_isr_change_test.cc', 'controller/features_test.cc', 'controller/random_test.cc',
    'controller/reassignment_test.cc', 'controller/topics_test.cc', 'metadata/image_test.cc', 'metadata/persistent_test.cc'),
  implicit_include_directories: false, override_options: test_options, dependencies: [raft, gtest, gmock])
test('raft_controller', raft_controller_test, suite: 'unit', timeout: 600)
raft_test = executable('raft_test',
  files('epoch_test.cc', 'explore_test.cc', 'fetch_test.cc', 'formats_test.cc', 'snapshot_test.cc',
        'vote_test.cc', 'voters_test.cc'),
  link_with: quorum_cluster_lib,
  implicit_include_directories: false, override_options: model_test_options, include_directories: root, dependencies: [raft, gtest, gmock])
large_models = ':'.join(['Explore.ACandidateLosesWhatItHadNotFlushed', 'Explore.ALeaderWithAnUncommittedRecordIsReplacedInEveryWay',
  'Explore.AVoterReturnsWithARecordThatNobodyElseHas'])
test('raft', raft_test, args: '--gtest_filter=-' + large_models, suite: 'unit', timeout: 900)
test('raft large models', raft_test, args: '--gtest_filter=' + large_models, suite: ['unit', 'long'], timeout: 900)
subdir('shell')
