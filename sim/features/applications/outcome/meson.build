application_sources += files(
  'id_detection.cc',
  'inference.cc',
  'line_sources.cc',
  'matched_records.cc',
  'outcome_causes.cc',
  'outcome_judge.cc',
  'outcome_waivers.cc',
  'outcomes.cc',
  'record_ids.cc',
)
