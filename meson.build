project('squall', 'cpp',
  version: '0.3.0',
  meson_version: '>=1.0.0',
  default_options: ['cpp_std=none', 'warning_level=3', 'werror=true', 'buildtype=release', 'b_ndebug=false', 'b_pie=true', 'b_staticpic=false'])

cpp = meson.get_compiler('cpp')
add_project_arguments(cpp.get_supported_arguments(
  '-std=c++2b',  # as an argument: older Meson does not know the value
  '-Wconversion', '-Wnon-virtual-dtor', '-Woverloaded-virtual', '-Wimplicit-fallthrough',
  '-ffp-contract=off'), language: 'cpp')
# Where several files are compiled as one, names that a file has to itself hide each other, and seem to belong to a header.
add_project_arguments(get_option('unity') == 'off' ? ['-Wshadow'] : cpp.get_supported_arguments('-Wno-subobject-linkage'), language: 'cpp')
# A char is unsigned on Arm. Trace hashes must not depend on the processor.
if host_machine.cpu_family() != 'x86_64'
  add_project_arguments('-fsigned-char', '-Wno-psabi', language: 'cpp')
endif
if get_option('poison')
  add_project_arguments('-ftrivial-auto-var-init=pattern', language: 'cpp')
endif
# By which `perf record -g` and sanitizers find their way, and BOLT (tools/profiled) past exceptions.
add_project_arguments('-fno-omit-frame-pointer', language: 'cpp')
# These look at every access to memory, for what ASan or the processor would stop at anyway: a third of the time of a build.
if get_option('b_sanitize').contains('undefined')
  add_project_arguments('-fno-sanitize=null,alignment,object-size,vptr', language: 'cpp')
endif
# Most of a sanitizer build is code generation. These options keep every check and shorten it.
if get_option('b_sanitize') == 'address,undefined' and cpp.get_id() == 'clang'
  add_project_arguments('-fsanitize-address-outline-instrumentation', '-fno-sanitize-recover=all', '-mllvm=-fast-isel', language: 'cpp')
endif
if get_option('fuzz')
  add_project_arguments('-fsanitize=fuzzer-no-link',
    '-fsanitize-coverage-allowlist=' + meson.project_source_root() / 'tests/fuzz/instrumented.txt', language: 'cpp')
endif

# GCC 12 reports overflows and uninitialised values in inlined library code that cannot happen (GCC bugs 105329, 105651, 80635); clang checks the same
# code.
if cpp.get_id() == 'gcc'
  add_project_arguments('-Wno-stringop-overflow', '-Wno-restrict', '-Wno-array-bounds', '-Wno-maybe-uninitialized', language: 'cpp')
endif

# Without it g++ clears each structure of more than 64 bytes by `rep stos`, which takes a processor some thirty cycles to begin.
if cpp.get_id() == 'gcc'
  clears = '-mmemset-strategy=vector_loop:512:noalign,rep_8byte:8192:noalign,libcall:-1:noalign'
  add_project_arguments(cpp.get_supported_arguments(clears), language: 'cpp')
endif

# Spends memory to save g++ a fifth of its parsing time: it collects no garbage below 1 GB.
if cpp.get_id() == 'gcc'
  add_project_arguments('--param=ggc-min-heapsize=1000000', language: 'cpp')
endif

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
expat = dependency('expat')
cpp_httplib = dependency('cpp-httplib')
openssl = dependency('openssl', version: '>=3.0')
libcrypto = dependency('libcrypto', version: '>=3.0')
threads = dependency('threads')
python = import('python').find_installation('/usr/bin/python3')

root = include_directories('.')
# It takes longer to compile most tests than to run them. Randomised tests and model checkers use `model_test_options`.
test_options = ['optimization=0']
model_test_options = ['optimization=1']
# For code that runs once per command or per run: parsers, reports, command lines. -O1 halves the time in the optimiser.
cold_options = []
if get_option('b_sanitize') != 'none'
  cold_options = ['optimization=0']
elif get_option('optimization') in ['2', '3']
  cold_options = ['optimization=1']
endif

# The folders, lowest first. The `dependencies` of each are all it may use; tools/checks/layers.py compares them with the
# includes in its files.
subdir('core/base')
subdir('core/runtime')
subdir('core/protocol')
subdir('core/log')
subdir('broker/zookeeper')
subdir('raft')
subdir('core/client')
subdir('raft/shell')
subdir('broker')
subdir('sim/world')
subdir('sim/programs')
subdir('sim')
subdir('tools/doctor')
subdir('tools/doctor/sources')
subdir('reports')
foreach part : ['text', 'history', 'page', 'what_if']
  subdir('tools/doctor/reports' / part)
endforeach
subdir('tools')
subdir('tools/packaging')

gtest = dependency('gtest', main: true, required: get_option('tests'))
gmock = dependency('gmock', required: get_option('tests'))
benchmark = dependency('benchmark', required: get_option('tests'))
with_tests = gtest.found() and gmock.found() and benchmark.found()
if with_tests
  subdir('tests')
elif get_option('tests').auto()
  test('test libraries are installed', python,
    args: ['-c', 'raise SystemExit("GoogleTest, GoogleMock or Google Benchmark was not found; tools/test installs them")'])
endif
summary('tests', with_tests, bool_yn: true)
