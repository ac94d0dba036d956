#include "tools/squall/host/out_of_memory.h"

#include <mimalloc.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <new>

#include "tools/squall/host/exit_codes.h"

#pragma weak mi_register_error  // builds with sanitizers use another allocator

namespace squall::tools {
namespace {

// An exception could not unwind a simulated node, and nothing here may allocate.
void exit_out_of_memory() {
  (void)std::fputs("out of memory: set or raise run.scale, or lower the rate, record_size, partitions or duration\n", stderr);
  std::_Exit(exit_harness);
}

// mimalloc does not call the new handler.
void on_allocator_error(int error, void*) {
  if (error == ENOMEM) exit_out_of_memory();
}

}  // namespace

void exit_when_out_of_memory() {
  std::set_new_handler(exit_out_of_memory);
  if (&mi_register_error != nullptr) mi_register_error(on_allocator_error, nullptr);
}

}  // namespace squall::tools
