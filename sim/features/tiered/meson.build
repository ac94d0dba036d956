subdir('generator')
subdir('nodes')
harness_cold_sources += files('tiered_feature.cc')
