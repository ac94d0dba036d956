project('squall', 'cpp',
  version: '0.4.0',
  meson_version: '>=1.0.0',
  default_options: ['cpp_std=none', 'warning_level=3', 'werror=true', 'buildtype=release', 'b_ndebug=false', 'b_pie=true', 'b_staticpic=false',
    'unity=on', 'unity_size=64'])

cpp = meson.get_compiler('cpp')
flags = []
flags += cpp.get_supported_arguments(
  '-std=c++2b',  # as an argument: older Meson does not know the value
  '-Wconversion', '-Wnon-virtual-dtor', '-Woverloaded-virtual', '-Wimplicit-fallthrough',
  '-ffp-contract=off')
# Where several files are compiled as one, names that a file has to itself hide each other, and seem to belong to a header.
flags += get_option('unity') == 'off' ? ['-Wshadow'] : cpp.get_supported_arguments('-Wno-subobject-linkage')
# Newer versions of Meson define it, which would slow every container access.
flags += ['-U_GLIBCXX_ASSERTIONS']
# A char is unsigned on Arm. Trace hashes must not depend on the processor.
if host_machine.cpu_family() != 'x86_64'
  flags += ['-fsigned-char', '-Wno-psabi']
endif
if get_option('poison')
  flags += ['-ftrivial-auto-var-init=pattern']
endif
# By which `perf record -g` and sanitizers find their way, and BOLT (tools/profiled) past exceptions.
flags += ['-fno-omit-frame-pointer']
# These look at every access to memory, for what ASan or the processor would stop at anyway: a third of the time of a build.
if get_option('b_sanitize').contains('undefined')
  flags += ['-fno-sanitize=null,alignment,object-size,vptr']
endif
# Most of a sanitizer build is code generation. These options keep every check and shorten it.
if get_option('b_sanitize') == 'address,undefined' and cpp.get_id() == 'clang'
  flags += ['-fsanitize-address-outline-instrumentation', '-fno-sanitize-recover=all', '-mllvm=-fast-isel']
endif
if get_option('fuzz')
  flags += ['-fsanitize=fuzzer-no-link',
    '-fsanitize-coverage-allowlist=' + meson.project_source_root() / 'tests/fuzz/instrumented.txt']
endif

# GCC 12 reports overflows and uninitialised values in inlined library code that cannot happen (GCC bugs 105329, 105651, 80635); clang checks the same
# code.
if cpp.get_id() == 'gcc'
  flags += ['-Wno-stringop-overflow', '-Wno-restrict', '-Wno-array-bounds', '-Wno-maybe-uninitialized']
endif

# Without it g++ clears each structure of more than 64 bytes by `rep stos`, which takes a processor some thirty cycles to begin.
if cpp.get_id() == 'gcc'
  clears = '-mmemset-strategy=vector_loop:512:noalign,rep_8byte:8192:noalign,libcall:-1:noalign'
  flags += cpp.get_supported_arguments(clears)
endif

# Spends memory to save g++ a fifth of its parsing time: it collects no garbage below 1 GB.
if cpp.get_id() == 'gcc'
  flags += ['--param=ggc-min-heapsize=1000000']
endif
add_project_arguments(flags, language: 'cpp')

fmt = dependency('fmt')
boost_context = dependency('boost', modules: ['context'])
boost_program_options = dependency('boost', modules: ['program_options'])
isal = dependency('libisal')
zlib = dependency('zlib')
lz4 = dependency('liblz4')
zstd = dependency('libzstd')
snappy = cpp.find_library('snappy')
xxhash = dependency('libxxhash')
cli11 = dependency('CLI11')
tomlplusplus = dependency('tomlplusplus')
sqlite = dependency('sqlite3')
nlohmann_json = dependency('nlohmann_json')
re2 = dependency('re2')
avro = dependency('avro-c')
protobuf = dependency('protobuf')
expat = dependency('expat')
yaml = dependency('yaml-0.1')
# Static, because the shared library would load libxml2 and ICU at every start.
libarchive = cpp.find_library('archive', static: true, has_headers: 'archive.h')
cpp_httplib = dependency('cpp-httplib')
openssl = dependency('openssl', version: '>=3.0')
# Only the headers: http_client.cc loads the library when it is first needed.
curl = dependency('libcurl', version: '>=7.87').partial_dependency(compile_args: true, includes: true)
threads = dependency('threads')
cpp.has_header('elfutils/libdwfl.h', required: true)  # native_stacks.cc loads the library in the same way
python = import('python').find_installation('/usr/bin/python3')

# Without the method, Meson may fall back to GoogleTest's sources, and compile them into every unit.
gtest = dependency('gtest_main', method: 'pkg-config', required: get_option('tests'))
gmock = dependency('gmock', method: 'pkg-config', required: get_option('tests'))
benchmark = dependency('benchmark', required: get_option('tests'))
with_tests = gtest.found() and gmock.found() and benchmark.found()

root = include_directories('.')
server_packages = declare_dependency(include_directories: root,
  dependencies: [fmt, isal, nlohmann_json, boost_context, boost_program_options, zlib, lz4, zstd, snappy, xxhash, re2, expat, openssl, curl, threads])
all_packages = declare_dependency(dependencies: [server_packages, tomlplusplus, sqlite, cpp_httplib, cli11, avro, protobuf, yaml, libarchive])

# The optimisation of each level of tools/build/units.toml. Most tests take longer to compile than to run.
optimization = get_option('optimization')
levels = {'innermost': optimization, 'hot': optimization, 'warm': optimization, 'cold': optimization, 'test': '0'}
build_kind = '-O' + optimization
if get_option('b_sanitize') != 'none'
  build_kind = 'sanitizers'
  levels += {'innermost': optimization == 'g' ? '1' : optimization, 'cold': '0'}
elif optimization == 'g'
  build_kind = 'quick'
  levels += {'innermost': '2', 'cold': '0'}
  add_project_link_arguments('-Wl,--version-script=' + meson.project_source_root() / 'tools/build/hidden_symbols.txt', language: 'cpp')
elif optimization in ['2', '3']
  build_kind = 'optimised'
  levels += {'warm': '1', 'cold': '1'}
endif
level_options = {}
foreach name, level : levels
  level_options += {name: ['optimization=' + level]}
endforeach

subdir('core/protocol/messages')
subdir('tools/build')
subdir('core/protocol')
subdir('reports')
subdir('tools')
subdir('tools/packaging')

if with_tests
  subdir('tests')
elif get_option('tests').auto()
  test('test libraries are installed', python,
    args: ['-c', 'raise SystemExit("GoogleTest, GoogleMock or Google Benchmark was not found; tools/test installs them")'])
endif
summary('tests', with_tests, bool_yn: true)
