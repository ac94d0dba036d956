application_sources += files('applications_result.cc')
