# Everything that `meson install` adds to the two programs. squall and squall-cluster look for their files in ../share/squall
# from their own directory, so an installation can be moved.
source_root = meson.project_source_root()
data_dir = 'share/squall'

foreach suite : ['benchmarks', 'broker', 'compaction', 'compare', 'dense', 'examples', 'grey', 'groups', 'incidents', 'kubernetes', 'link', 'migration', 'quorum',
    'replication', 'requests', 'security', 'share', 'tiered', 'transactions', 'zookeeper', 'zookeeper_mode']
  install_subdir(source_root / 'scenarios' / suite, install_dir: data_dir / 'scenarios')
endforeach
install_subdir(source_root / 'tools/schedulers', install_dir: data_dir)
install_subdir(source_root / 'tools/monitoring', install_dir: data_dir, exclude_directories: ['__pycache__'])
install_subdir(source_root / 'examples', install_dir: get_option('datadir') / 'doc/squall',
  exclude_directories: ['applications/spring/target', 'applications/streams/target', 'junit/target', 'spring-boot/target', 'node/node_modules',
    'pytest/__pycache__', 'pytest/.pytest_cache'])
install_subdir(source_root / 'docs', install_dir: get_option('datadir') / 'doc/squall')
install_data(source_root / 'README.md', source_root / 'CONTRIBUTING.md', install_dir: get_option('datadir') / 'doc/squall')

install_data('../cluster', rename: 'squall-cluster', install_dir: get_option('bindir'), install_mode: 'rwxr-xr-x')
install_subdir(source_root / 'tools/bindings/python/squall_kafka', install_dir: data_dir / 'python', exclude_directories: ['__pycache__'])
install_subdir(source_root / 'tools/bindings/agent', install_dir: data_dir, exclude_directories: ['target'])

# The example stays out of /etc, where a second installation would overwrite the operator's changes.
install_data('server.properties', install_dir: data_dir)
configure_file(input: 'squall-broker.service.in', output: 'squall-broker.service',
  configuration: {'bindir': get_option('prefix') / get_option('bindir')}, install_dir: 'lib/systemd/system')

man_pages = []
foreach name, program : {'squall': squall, 'squall-broker': squall_broker, 'squall-cluster': files('../cluster')}
  emulator = name == 'squall-cluster' ? [] : meson.get_external_property('emulator', [])
  man_pages += custom_target(name + '.1', input: ['man_page.py', program], output: name + '.1', capture: true,
    command: [python, '-B', '@INPUT0@', name, meson.project_version(), '@INPUT1@', emulator],
    install: true, install_dir: get_option('mandir') / 'man1')
endforeach

# Only the portable archive uses it. Sanitizers cannot be linked statically.
launcher_link = get_option('b_sanitize') == 'none' ? ['-static', '-Wl,--gc-sections'] : []
launcher = executable('launcher', 'portable/launcher.cc', pie: false, link_args: launcher_link, override_options: ['unity=off', 'b_pie=false'])

# `ninja programs` builds all that is installed, and no tests.
alias_target('programs', squall, squall_broker, launcher, man_pages)
