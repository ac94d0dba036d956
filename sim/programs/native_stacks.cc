// Reads a process from outside, through /proc and elfutils.
#include <cxxabi.h>
#include <dlfcn.h>
#include <elfutils/libdwfl.h>
#include <fmt/format.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>

#include "sim/programs/stacks.h"

namespace squall::supervisor {
namespace {

std::string start_of_file(const std::string& path, std::size_t size_max) {
  std::ifstream file{path, std::ios::binary};
  std::string text(size_max, '\0');
  text.resize(static_cast<std::size_t>(file.read(text.data(), std::ssize(text)).gcount()));
  return text;
}

std::string process_file_start(int process, std::string_view name, std::size_t size_max) {
  return start_of_file(fmt::format("/proc/{}/{}", process, name), size_max);
}

std::vector<int> thread_ids_of(int process) {
  std::vector<int> ids;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{fmt::format("/proc/{}/task", process), error}; entry != end(entry);
       entry.increment(error))
    ids.push_back(std::stoi(entry->path().filename()));
  return ids;
}

// The library is loaded at the first hang, so that Squall starts without it.
void* unwinder_library() {
  static void* const library = dlopen("libdw.so.1", RTLD_NOW | RTLD_LOCAL);
  return library;
}
#define SQUALL_LIBDW(name) reinterpret_cast<decltype(&(name))>(dlsym(unwinder_library(), #name))

std::string native_frame_text(Dwfl* session, Dwarf_Addr address) {
  Dwfl_Module* const module = SQUALL_LIBDW(dwfl_addrmodule)(session, address);
  if (module == nullptr) return "(generated code)";
  Dwarf_Addr start = 0;
  const std::filesystem::path path =
      SQUALL_LIBDW(dwfl_module_info)(module, nullptr, &start, nullptr, nullptr, nullptr, nullptr, nullptr);
  const char* const symbol = SQUALL_LIBDW(dwfl_module_addrname)(module, address);
  if (symbol == nullptr) return fmt::format("{}+{:#x}", path.filename().string(), address - start);
  const std::unique_ptr<char, decltype(&std::free)> plain{
      std::string_view{symbol}.starts_with("_Z") ? abi::__cxa_demangle(symbol, nullptr, nullptr, nullptr) : nullptr,
      &std::free};
  return fmt::format("{} ({})", plain ? plain.get() : symbol, path.filename().string());
}

int collect_frame_address(Dwfl_Frame* frame, void* into) {
  constexpr std::size_t frames_max = 64;
  auto& addresses = *static_cast<std::vector<Dwarf_Addr>*>(into);
  Dwarf_Addr address = 0;
  bool is_exact = false;  // otherwise it is a return address
  if (addresses.size() == frames_max || !SQUALL_LIBDW(dwfl_frame_pc)(frame, &address, &is_exact)) return DWARF_CB_ABORT;
  addresses.push_back(is_exact ? address : address - 1);
  return DWARF_CB_OK;
}

}  // namespace

LanguageRuntime runtime_of(int process) {
  using namespace std::string_view_literals;
  const std::string maps = process_file_start(process, "maps", std::size_t{4} << 20U);
  std::error_code ignored;
  std::string program = fmt::format("/proc/{}/exe", process);
  std::string name = std::filesystem::read_symlink(program, ignored).filename();
  // In an image the kernel runs the loader, and the program is the first mapping.
  if (const std::size_t first = maps.find('/'); name.starts_with("ld-") && first != std::string::npos) {
    program = maps.substr(first, maps.find('\n', first) - first);
    name = std::filesystem::path{program}.filename();
  }
  if (maps.contains("/libjvm.so")) return LanguageRuntime::java;
  if (name.starts_with("python") || maps.contains("/libpython")) return LanguageRuntime::python;
  if (name == "node" || name == "nodejs") return LanguageRuntime::node;
  // The type and the name of the ELF note with Go's build id.
  return start_of_file(program, 65'536).contains("\4\0\0\0Go\0\0"sv) ? LanguageRuntime::go : LanguageRuntime::native;
}

std::vector<ThreadStack> native_stacks(int process, bool is_traced, int only_thread) {
  if (unwinder_library() == nullptr) return {{"native threads", {"not read: install libdw1 (elfutils)"}}};
  Dwfl_Callbacks callbacks{};
  callbacks.find_elf = SQUALL_LIBDW(dwfl_linux_proc_find_elf);
  callbacks.find_debuginfo = [](auto...) { return -1; };  // the standard search may download files
  const std::unique_ptr<Dwfl, decltype(&dwfl_end)> session{SQUALL_LIBDW(dwfl_begin)(&callbacks), SQUALL_LIBDW(dwfl_end)};
  const bool is_attached = session && SQUALL_LIBDW(dwfl_linux_proc_report)(session.get(), process) == 0 &&
                           SQUALL_LIBDW(dwfl_report_end)(session.get(), nullptr, nullptr) == 0 &&
                           SQUALL_LIBDW(dwfl_linux_proc_attach)(session.get(), process, is_traced) == 0;
  std::vector<ThreadStack> stacks;
  for (const int thread : only_thread != 0 ? std::vector{only_thread} : thread_ids_of(process)) {
    const std::string name = process_file_start(process, fmt::format("task/{}/comm", thread), 64);
    ThreadStack stack{"native thread " + name.substr(0, name.find('\n'))};
    std::vector<Dwarf_Addr> addresses;
    if (is_attached) SQUALL_LIBDW(dwfl_getthread_frames)(session.get(), thread, collect_frame_address, &addresses);
    for (const Dwarf_Addr address : addresses) stack.frames.push_back(native_frame_text(session.get(), address));
    if (addresses.empty()) stack.frames.push_back(fmt::format("not read: {}", SQUALL_LIBDW(dwfl_errmsg)(-1)));
    stacks.push_back(std::move(stack));
  }
  return stacks;
}

std::vector<int> descendants_of(int process) {
  std::vector<int> all{process};
  for (std::size_t at = 0; at < all.size(); ++at) {
    for (const int thread : thread_ids_of(all[at])) {
      std::ifstream children{fmt::format("/proc/{}/task/{}/children", all[at], thread)};
      for (int child = 0; children >> child;) all.push_back(child);
    }
  }
  return {all.begin() + 1, all.end()};
}

}  // namespace squall::supervisor
