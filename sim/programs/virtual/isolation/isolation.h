// Keeps a run apart from the host and from other runs, without namespaces or privileges. It is no defence against a hostile
// program.
//
// Before a call reaches its handler, the paths, process ids, Unix addresses and IPC ids in its arguments are replaced by the
// kernel's. Each `translate_` function returns a state if it has finished the call.
#pragma once

#include <csignal>
#include <optional>
#include <string>
#include <vector>

#include "sim/programs/virtual/call_table.h"

namespace squall::supervisor {

// ---- path_calls.cc ----
[[nodiscard]] std::optional<CallState> translate_paths(Call& call);
[[nodiscard]] std::vector<HandledCalls> path_calls();
// `text` is relative to the calling process's descriptor `directory`.
[[nodiscard]] FilePointer find_file(const Call& call, int directory, const std::string& text, bool follows, FileUse use);
// A path from the kernel, as programs see it.
[[nodiscard]] std::string shown_path(const Machine& machine, const std::string& real);

// Names a known difference if a program has the file open, because that descriptor will not follow a copy.
void note_open_descriptors(const SharedState& shared, const FoundFile& file);

// ---- moves.cc ----
// For a rename or a link between a private file and one of the host, after both paths were found.
[[nodiscard]] std::optional<CallState> move_across_store(Call& call);

// ---- permissions.cc ----
// The errno value with which Linux would deny this use of the file to a `Launch::user`, or 0.
[[nodiscard]] int permission_error(const Call& call, const FoundFile& file, FileUse use);

// ---- id_calls.cc ----
// The machine's view of /proc and of temporary files.
[[nodiscard]] FileUser file_user_of(const Machine& machine);
// The kernel's text of a file below /proc/ID, with the ids that programs see.
[[nodiscard]] std::string read_process_file(const Machine& machine, const std::string& path);
[[nodiscard]] std::optional<CallState> translate_ids(Call& call);
[[nodiscard]] std::vector<HandledCalls> id_calls();
// The calls that the filter must trace for `translate_ids`, each with the value of its second argument.
[[nodiscard]] std::vector<std::pair<int, int>> commands_with_ids();
// Translates a description from the kernel.
[[nodiscard]] siginfo_t shown_signal(const ProcessIds& ids, siginfo_t info);
// Call before a thread ends. The kernel releases a robust mutex only if it holds the thread's real id.
void prepare_robust_mutexes(const ProcessIds& ids, const Tracee& tracee);

// ---- address_space.cc ----
// With random addresses, reserves the random part of a new image's area for mappings, so that later ones get repeatable
// addresses. librdkafka, for one, seeds its jitter with the address of a thread. The main stack and the heap stay random.
void steady_mappings(Process& process, Tracee& tracee);
// The reservation would count against RLIMIT_AS, so it ends when a program sets that limit.
[[nodiscard]] CallState use_resource_limit(Call& call);

// ---- unix_addresses.cc ----
[[nodiscard]] std::optional<CallState> translate_addresses(Call& call);

// ---- ipc_objects.cc ----
[[nodiscard]] std::optional<CallState> translate_ipc(Call& call);

}  // namespace squall::supervisor
