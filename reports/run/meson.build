run_report_sources = files(
  'impact_json.cc',
  'impact_text.cc',
  'json.cc',
  'text.cc',
)
