subdir('version')

# The linker keeps the first copy of an inline function, so the most optimised libraries come first.
server_libraries = libraries['runtime'] + codecs + libraries['core'] + libraries['linux'] + libraries['server']
run_libraries = server_libraries + libraries['simulator'] + libraries['host']
squall_libraries = server_libraries + libraries['simulator'] + libraries['search'] + libraries['doctor'] + libraries['host'] + libraries['commands']

squall_broker = executable('squall-broker', link_whole: server_libraries + libraries['broker'], link_with: build_stamp,
  dependencies: server_packages, install: true)
# Not linked for any symbol of its own: it takes the place of malloc (docs/adr/0013-mimalloc-under-the-simulator.md). Sanitizers bring theirs,
# and the option 'poison' needs glibc's.
allocator = get_option('b_sanitize') == 'none' and not get_option('poison') ? ['-Wl,--push-state,--no-as-needed', '-lmimalloc', '-Wl,--pop-state'] : []
# What tools/profiled needs to lay the code out anew (docs/adr/0016-laid-out-by-bolt.md).
relocations = build_kind == 'optimised' ? ['-Wl,--emit-relocs', '-Wl,-z,now'] : []
# For each of 10,000 symbols, the dynamic loader searches the libraries in this order at every start. These define most of them.
searched_first = []
if get_option('b_sanitize') == 'none'
  searched_first = ['-Wl,--push-state,--no-as-needed', '-lcrypto', '-lstdc++', '-lsqlite3', '-lssl', '-Wl,--pop-state']
endif
squall = executable('squall', link_whole: squall_libraries + libraries['squall'], link_with: [pages, build_stamp],
  dependencies: all_packages, link_args: allocator + searched_first + relocations, install: true)
executable('squall-quickstart', link_whole: run_libraries + libraries['quickstart'], link_with: [pages, build_stamp],
  dependencies: all_packages, link_args: allocator, build_by_default: false)
