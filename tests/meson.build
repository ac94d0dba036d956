# Builds the test programs, and registers the rows of suites.txt.
fs = import('fs')
server = declare_dependency(link_with: server_libraries, sources: protocol_headers, dependencies: server_packages)
product = declare_dependency(link_with: squall_libraries + [pages, build_stamp], sources: protocol_headers, dependencies: all_packages)
test_settings = {'implicit_include_directories': false, 'override_options': level_options['test']}
# For libraries that a test loads with LD_PRELOAD.
preload_settings = {'cpp_args': ['-U_FORTIFY_SOURCE'] + cpp.get_supported_arguments('-Qunused-arguments'),
  'override_options': ['b_sanitize=none', 'optimization=0']}
test_environment = {'SQUALL': squall.full_path(), 'SQUALL_BUILD': meson.project_build_root(), 'SQUALL_SOURCE_DIR': meson.project_source_root(),
  'SQUALL_SCENARIOS': meson.project_source_root() / 'scenarios', 'PYTHONDONTWRITEBYTECODE': '1', 'AWS_EC2_METADATA_DISABLED': 'true',
  'SQUALL_NO_PROGRESS': '1', 'SQUALL_TEST_ASAN': get_option('b_sanitize').contains('address') ? '1' : ''}

# The programs of the suite `unit`, and those that the suites `clients` and `long` start.
unit_programs = []
drivers = []
subdir('protocol')
subdir('clients')
subdir('tiered')
subdir('durability')
subdir('fuzz')
subdir('benchmarks')

words = {'SQUALL': squall, 'BROKER': squall_broker, 'SOURCE': meson.project_source_root(), 'BUILD': meson.project_build_root(),
  'PREFIX': get_option('prefix'), 'VERSION': meson.project_version(), 'codec_peer': codec_peer, 'damage_matrix': damage_matrix}
long_cases = []
foreach line : fs.read('long_cases.txt').strip().split('\n')
  long_cases += line.startswith('#') ? [] : line
endforeach
foreach name, tests : libraries
  if not name.endswith('_test')
    continue
  endif
  # The product comes first, so that the linker keeps its optimised copies of inline functions.
  under_test = squall_libraries + libraries['support']
  if name == 'runtime_test'
    under_test = libraries['runtime'] + libraries['linux']
  endif
  program = executable(name, link_whole: under_test + tests, link_with: [pages, build_stamp], link_args: allocator,
    dependencies: [all_packages, gtest, gmock, name == 'protocol_test' ? any_message : []])
  unit_programs += program
  words += {name: program}
  test(name, program, args: '--gtest_filter=-' + ':'.join(long_cases), env: test_environment, timeout: 900, priority: 1,
    suite: name == 'runtime_test' ? ['unit', 'threads'] : 'unit')
endforeach
test('runtime_test on threads', words['runtime_test'], args: '--gtest_filter=LinuxSocketTest.*:LinuxFileTest.*:LinuxTlsTest.*',
  env: {'SQUALL_TEST_OFFLOAD': '1'}, suite: ['unit', 'threads'], timeout: 120)
words += {'LONG_CASES': '--gtest_filter=' + ':'.join(long_cases)}
alias_target('unit-programs', unit_programs)
alias_target('drivers', drivers)

foreach line : fs.read('suites.txt').split('\n')
  if line.startswith('[')
    suite = line.strip('[]')
    is_default = suite in ['checks', 'commands', 'unit']
  endif
  if line.startswith('#') or not line.contains(': ') or (line.contains('tests/hosted/') and host_machine.cpu_family() != 'x86_64')
    continue
  endif
  command = line.split(': ')[1].replace('ALONE ', '').split()
  arguments = []
  foreach word : command
    path = meson.project_source_root() / word
    if word != command[0] or word not in words
      arguments += words.get(word, word.contains('/') and fs.exists(path) ? path : word)
    endif
  endforeach
  test(line.split(': ')[0], words.get(command[0], python), args: arguments, suite: suite, env: test_environment,
    depends: [squall, squall_broker, launcher] + man_pages + (is_default ? [] : drivers), is_parallel: not line.contains('ALONE '),
    timeout: is_default or suite == 'clients' ? 900 : 10800)
endforeach
