subdir('language')
subdir('overrides')
subdir('plan')
