#include "tools/squall/sweep/compiler_counters.h"

#include <span>

// From clang's profile runtime. In continuous mode the counters are in a mapped file, `bias` bytes from their section.
extern "C" {
[[gnu::weak]] const std::uint64_t* profile_counters_begin() asm("__llvm_profile_begin_counters");
[[gnu::weak]] const std::uint64_t* profile_counters_end() asm("__llvm_profile_end_counters");
[[gnu::weak]] extern std::intptr_t profile_counter_bias asm("__llvm_profile_counter_bias");
}

namespace squall::tools {
namespace {

std::span<const std::uint64_t> profile_counters() {
  if (&profile_counter_bias == nullptr) return {};
  const std::intptr_t shift = profile_counter_bias / static_cast<std::intptr_t>(sizeof(std::uint64_t));
  return {profile_counters_begin() + shift, profile_counters_end() + shift};
}

}  // namespace

CompilerCounters::CompilerCounters() : before_{profile_counters().begin(), profile_counters().end()} {}

std::vector<std::uint64_t> CompilerCounters::reached() const {
  const std::span<const std::uint64_t> now = profile_counters();
  std::vector<std::uint64_t> indexes;
  for (std::size_t index = 0; index < now.size(); ++index) {
    if (now[index] != before_[index]) indexes.push_back(index);
  }
  return indexes;
}

}  // namespace squall::tools
