subdir('history')
subdir('nodes')
