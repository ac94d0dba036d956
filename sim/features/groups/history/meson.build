harness_sources += files(
  'commits_kept.cc',
  'delivered_at_least_once.cc',
  'group_checks.cc',
)
