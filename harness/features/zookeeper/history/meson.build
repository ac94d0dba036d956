harness_sources += files(
  'ephemerals_end_with_sessions.cc',
  'no_lost_update.cc',
  'session_order_kept.cc',
  'watches_tell_once.cc',
  'znodes_survive.cc',
  'zxids_in_order.cc',
)
