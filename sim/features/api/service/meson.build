harness_cold_sources += files('damage_waivers.cc')
harness_sources += files(
  'error_rules.cc',
  'exchange_watch.cc',
  'handover_watch.cc',
  'remote_read_failures.cc',
  'response_reader.cc',
  'sent_requests.cc',
  'stability_watch.cc',
)
