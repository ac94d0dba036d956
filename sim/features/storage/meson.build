subdir('generator')
subdir('nodes')
harness_cold_sources += files('storage_feature.cc')
