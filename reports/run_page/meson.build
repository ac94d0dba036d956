run_page_template = custom_target('run_page_template', output: 'run_page_template.cc', capture: true,
  input: ['embed.py', 'run_page.html', '../shared.css', '../shared.js', 'run_page.css', 'format.js', 'timeline.js', 'charts.js', 'impact.js', 'main.js',
    '/usr/share/javascript/chart.js/chart.min.js'],  # Debian's libjs-chart.js
  command: [python, '-B', '@INPUT@'])
run_page_sources = [files('run_page.cc'), run_page_template]
