subdir('nodes')
harness_sources += files('phases_tiered.cc')
