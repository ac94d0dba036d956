harness_sources += files(
  'commits_kept.cc',
  'delivered_at_least_once.cc',
  'generations_grow.cc',
  'groups_settle.cc',
  'one_owner_a_generation.cc',
  'released_before_given.cc',
)
