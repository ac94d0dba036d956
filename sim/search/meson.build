subdir('aimed')
subdir('feedback')
subdir('generator')
subdir('shrink')
