// The stacks of a program's threads. Native ones are read from outside. Python, Java and Go print their own after a signal.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace squall::supervisor {

// All text is unchecked bytes.
struct ThreadStack {
  std::string thread;
  std::vector<std::string> frames{};  // the innermost first
};

enum class LanguageRuntime : std::uint8_t { native, python, java, go, node };

[[nodiscard]] LanguageRuntime runtime_of(int process);
// The signal after which the runtime prints its stacks, or 0. Python needs PYTHONFAULTHANDLER. Python and Go then exit.
[[nodiscard]] int stack_dump_signal(LanguageRuntime runtime);
// Leaves out the runtime's own threads, and any other output.
[[nodiscard]] std::vector<ThreadStack> parse_stack_dump(LanguageRuntime runtime, std::string_view text);

// `is_traced`: the calling thread is the tracer, and all threads are stopped. A stack that cannot be read has the reason as its
// only frame. If `only_thread` is not 0, the other threads are left out.
[[nodiscard]] std::vector<ThreadStack> native_stacks(int process, bool is_traced, int only_thread = 0);
// Parents come before their children.
[[nodiscard]] std::vector<int> descendants_of(int process);

}  // namespace squall::supervisor
