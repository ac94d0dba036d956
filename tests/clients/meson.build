# Without librdkafka the tests that use it are still registered, and fail.
rdkafka = dependency('rdkafka', required: get_option('tests'))
if rdkafka.found()
  add_languages('c', native: false)
  drivers += executable('idempotent', files('idempotent.c'), dependencies: rdkafka, native: false,
    c_args: '-Wno-gnu-statement-expression-from-macro-expansion')  # librdkafka's own macros
endif
drivers += shared_module('hung_disk', files('hung_disk.cc'), kwargs: preload_settings)
