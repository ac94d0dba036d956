// Tells AddressSanitizer that a thread goes on on another stack; nothing in a build without it.
#pragma once

#include <cstddef>

#if defined(__SANITIZE_ADDRESS__)
#define SQUALL_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define SQUALL_ASAN 1
#endif
#endif

#if defined(SQUALL_ASAN)
#include <sanitizer/common_interface_defs.h>
#endif

namespace squall::runtime {

inline void leave_stack([[maybe_unused]] void** fake, [[maybe_unused]] const void* bottom, [[maybe_unused]] std::size_t size) {
#if defined(SQUALL_ASAN)
  __sanitizer_start_switch_fiber(fake, bottom, size);
#endif
}

inline void arrive_on_stack([[maybe_unused]] void* fake, [[maybe_unused]] const void** bottom,
                            [[maybe_unused]] std::size_t* size) {
#if defined(SQUALL_ASAN)
  __sanitizer_finish_switch_fiber(fake, bottom, size);
#endif
}

}  // namespace squall::runtime
