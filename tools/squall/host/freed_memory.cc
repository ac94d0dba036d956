#include "tools/squall/host/freed_memory.h"

#include <mimalloc.h>

#pragma weak mi_option_set  // programs with sanitizers have another allocator

namespace squall::tools {

void keep_freed_memory() {
  constexpr long an_hour_ms = 3'600'000;
  if (&mi_option_set == nullptr) return;
#if MI_MALLOC_VERSION >= 212
  mi_option_set(mi_option_purge_delay, an_hour_ms);
#else
  mi_option_set(mi_option_decommit_delay, an_hour_ms);
  mi_option_set(mi_option_segment_decommit_delay, an_hour_ms);  // of whole segments, which the end of a run leaves
#endif
}

void use_huge_pages() {
  if (&mi_option_set != nullptr) mi_option_set(mi_option_large_os_pages, 1);
}

}  // namespace squall::tools
