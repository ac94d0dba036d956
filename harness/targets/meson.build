harness_sources += files(
  'cluster_view.cc',
)
