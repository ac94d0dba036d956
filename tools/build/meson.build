# Creates a static library for each unit of units.toml, and lists them in `libraries`.
unit_script = [python, '-B', files('units.py'), meson.project_build_root(), host_machine.cpu_family()]
import('fs').read('units.toml')  # reconfigures when the table changes
units = []
unit_names = []
foreach line : run_command(unit_script, check: true).stdout().strip().split('\n')
  row = line.split('|')
  units += {'library': row[0], 'name': row[1], 'level': row[2], 'header': row[3], 'files': row[4].split(), 'index': units.length()}
  unit_names += row[1] + '.cc'
endforeach
unit_sources = custom_target('units', input: ['units.toml'], output: unit_names, depfile: 'units.d', command: unit_script + ['--out', '@OUTDIR@'])

# Meson would precompile a header again for each target. These are shared, and each extends another.
header_flags = flags + get_option('cpp_args') + ['-O' + levels['hot'], '-fPIE', '-pthread', '-D_FILE_OFFSET_BITS=64', '-Wall', '-Wextra', '-Wpedantic',
  '-I' + meson.project_build_root(), '-I' + meson.project_source_root(), '-fpch-instantiate-templates']
if get_option('werror')
  header_flags += '-Werror'
endif
if get_option('b_sanitize') != 'none'
  header_flags = ['-fsanitize=' + get_option('b_sanitize')] + header_flags
endif
precompiles = cpp.get_id() == 'clang' and get_option('unity') != 'off'
if precompiles
  header_flags += run_command('pkg-config', '--cflags', 'fmt', 'tomlplusplus', check: true).stdout().split()
endif
headers = {'': declare_dependency(sources: protocol_headers)}
header_uses = {'': []}
header_targets = {'': protocol_messages}
foreach row : [['core', 'core.h', ''], ['server', 'server.h', 'core'], ['simulator', 'simulator.h', 'server'],
    ['server_test', 'test.h', 'server'], ['simulator_test', 'test.h', 'simulator']]
  if not precompiles
    headers += {row[0]: headers['']}
    continue
  endif
  macros = row[1] == 'test.h' ? ['-DGTEST_HAS_PTHREAD=1'] : []
  header = custom_target(row[0] + '.pch', input: 'headers' / row[1], output: row[0] + '.pch', depfile: row[0] + '.pch.d', depends: header_targets[row[2]],
    command: cpp.cmd_array() + header_flags + macros + header_uses[row[2]] + ['-MD', '-MF', '@DEPFILE@', '-x', 'c++-header', '@INPUT@', '-o', '@OUTPUT@'])
  # Validation would reject a unit with another optimisation level. Ninja keeps the header current.
  use = ['-include-pch', 'tools/build' / row[0] + '.pch', '-Xclang=-fno-validate-pch', '-Xclang=-module-file-deps']
  header_targets += {row[0]: header}
  header_uses += {row[0]: use}
  headers += {row[0]: declare_dependency(sources: [header, protocol_headers], compile_args: use)}
endforeach

libraries = {}
foreach unit : units
  is_test = unit['library'].endswith('_test') or unit['library'] in ['support', 'messages', 'damage']
  if is_test and not with_tests
    continue
  endif
  sources = [unit_sources[unit['index']]]
  if get_option('unity') == 'off'
    sources = []
    foreach file : unit['files']
      sources += files('../..' / file)
    endforeach
  endif
  # Most of a run's time is spent in the simulator, and g++ stops inlining early in a large unit.
  arguments = unit['name'] == 'simulator_world' and cpp.get_id() == 'gcc' ? ['--param=inline-unit-growth=200'] : []
  if unit['library'] == 'protocol_test'
    arguments += '-DRECORD_BATCH_PEER="@0@"'.format(meson.project_source_root() / 'tests/protocol/record_batch_peer.py')
  endif
  packages = unit['library'] in ['runtime', 'core', 'linux', 'server', 'broker'] ? server_packages : all_packages
  library = static_library('squall_' + unit['name'], sources, cpp_args: arguments, override_options: level_options[unit['level']] + ['unity=off'],
    implicit_include_directories: false, dependencies: [packages, headers[unit['header']], is_test ? [gtest, gmock] : []], build_by_default: false)
  libraries += {unit['library']: libraries.get(unit['library'], []) + [library]}
endforeach
