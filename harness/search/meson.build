subdir('feedback')
subdir('generator')
subdir('shrink')
