#include "sim/features/applications/programs/hosted_program.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "sim/features/applications/programs/application_images.h"
#include "sim/features/applications/programs/time_choice.h"

namespace squall::scenarios {
namespace {

// Any `user` can write to it.
std::error_code create_program_folder(const std::string& path) {
  std::error_code error;
  if (std::filesystem::create_directory(path, error)) std::filesystem::permissions(path, std::filesystem::perms::all, error);
  return error;
}

std::optional<std::string> variable_in(const Variables& variables, const std::string& name) {
  const auto found = variables.find(name);
  return found == variables.end() ? std::nullopt : std::optional{found->second};
}

Variables with_user_variables(const Variables& own, const Variables& env) {
  const auto find = [&own](const std::string& name) -> std::optional<std::string> {
    if (own.contains(name)) return own.at(name);
    const char* inherited = std::getenv(name.c_str());  // allowed: the program inherits the same environment
    return inherited == nullptr ? std::nullopt : std::optional<std::string>{inherited};
  };
  Variables all = own;
  for (const auto& [name, text] : env) all[name] = substitute_variables(text, find);
  return all;
}

}  // namespace

std::string substitute_variables(std::string_view text,
                                 const std::function<std::optional<std::string>(const std::string&)>& find) {
  std::string result;
  while (true) {
    const std::size_t open = text.find("${");
    const std::size_t close = text.find('}', open);
    if (close == std::string_view::npos) return result.append(text);
    const std::optional<std::string> value = find(std::string{text.substr(open + 2, close - open - 2)});
    result.append(text.substr(0, open)).append(value.value_or("${"));
    text.remove_prefix(value ? close + 1 : open + 2);
  }
}

std::string program_exit_text(supervisor::Exit exit) {
  return exit.signal != 0 ? fmt::format("was ended by signal {}", exit.signal) : fmt::format("exited with code {}", exit.code);
}

HostedProgram::HostedProgram(ProgramSite& site, ProgramSlot slot, std::string name, ProgramCallbacks callbacks)
    : site_{site},
      slot_{slot},
      spec_{site.cluster.plan.applications[slot.application]},
      name_{std::move(name)},
      callbacks_{std::move(callbacks)},
      program_{site.host.add_program(site.cluster.node_names[slot.node],
                                     ApplicationNetwork::ip_of(slot.application, slot.replica), *this)},
      network_{site.network.add(*program_, {.node = slot.node,
                                            .application = slot.application,
                                            .replica = slot.replica,
                                            .is_replica = callbacks_.on_moment != nullptr,
                                            .on_moment = callbacks_.on_moment,
                                            .on_problem = [this](const supervisor::Problem& one) { problem(one); }})} {}

std::string HostedProgram::scratch_folder() const {
  return fmt::format("{}/{}", site_.host.run_directory(), site_.cluster.node_names[slot_.node]);
}

void HostedProgram::empty_scratch_folder() {
  std::error_code ignored;  // the next start creates the folder again
  std::filesystem::remove_all(site_.host.outer_path(scratch_folder()), ignored);
}

std::optional<supervisor::Launch> HostedProgram::start(std::string_view key, const CommandWords& command,
                                                       const Variables& env) {
  SQUALL_ASSERT(!is_running_ && !(command.empty() && spec_.image.empty()), "a program runs one command at a time");
  const Scenario& scenario = site_.cluster.scenario;
  const auto fail = [&](std::string_view at, std::string message) {
    site_.on_start_error({scenario.file, find_place(spec_.places, at, spec_.place),
                          fmt::format("application \"{}\".{}", spec_.name, at), std::move(message)});
    return std::nullopt;
  };
  const std::string shared = site_.host.run_directory() + "/shared";
  for (const std::string& folder : {shared, scratch_folder()}) {
    if (const auto error = create_program_folder(site_.host.outer_path(folder))) {
      return fail(key, fmt::format("cannot create {}: {}", folder, error.message()));
    }
  }
  auto own = network_->starting();
  if (!own) return fail(key, own.error());
  ++starts_;
  // Python buffers its output if that is a pipe. Lines would then have the wrong time, and a crash would lose them.
  own->insert({{"SQUALL_SCRATCH", scratch_folder()},
               {"SQUALL_SHARED", shared},
               {"SQUALL_APPLICATION", spec_.name},
               {"SQUALL_REPLICA", std::to_string(slot_.replica + 1)},
               {"PYTHONFAULTHANDLER", "1"},
               {"PYTHONUNBUFFERED", "1"}});
  own->merge(image_variables(scenario, spec_));
  supervisor::Launch launch;
  launch.variables = with_user_variables(*own, env);
  const auto find = [&launch](const std::string& variable) { return variable_in(launch.variables, variable); };
  for (const std::string& word : command) launch.command.push_back(substitute_variables(word, find));
  launch.directory = path_in_scenario(scenario, substitute_variables(spec_.directory, find));
  launch.seed = site_.cluster.target.fork_random(fmt::format("program {} start {}", name_, starts_)).next();
  launch.user = spec_.user;
  launch.application = spec_.name;
  launch.memory_max = spec_.memory;
  launch.ip = network_->ip();
  launch.thread_faults = &thread_faults_;
  launch.shares_temporary_files = key == "setup" || key == "check" || key == "outcome";
  if (!spec_.image.empty()) {
    const auto expand = [&find](const std::string& path) { return substitute_variables(path, find); };
    if (const auto placed = launch_in_image(scenario, spec_, site_.host, expand, launch); !placed)
      return fail("mounts", placed.error());
  } else if (!std::ranges::any_of(site_.host.outer_paths(launch.directory), [](const std::string& one) {
               std::error_code ignored;
               return std::filesystem::is_directory(one, ignored);
             })) {
    return fail("directory",
                fmt::format("there is no directory {}; the path is relative to the scenario file", launch.directory));
  }
  if (const auto started = program_->start(launch); !started) return fail(key, started.error());
  started_at_ = site_.cluster.now();
  is_running_ = true;
  return launch;
}

void HostedProgram::kill() {
  if (!is_running_) return;
  program_->kill();
  note_end();
}

std::optional<supervisor::ConnectionId> HostedProgram::connect_locally(std::uint16_t port,
                                                                       std::function<void(ByteView)> on_bytes) {
  const auto connection = network_->connect_locally(port);
  if (connection) local_connections_[*connection] = std::move(on_bytes);
  return connection;
}

// The program may still be writing its response. It is read to the end, or the program would get a reset.
void HostedProgram::close_local(supervisor::ConnectionId connection) {
  if (local_connections_.erase(connection) == 0) return;
  program_->end_output(connection);
  constexpr Duration linger = std::chrono::seconds{1};
  site_.cluster.target.after(linger, [this, connection] { program_->close(connection, /*is_reset=*/false); });
}

bool HostedProgram::pass_to_local(supervisor::ConnectionId connection, ByteView bytes) {
  const auto found = local_connections_.find(connection);
  if (found == local_connections_.end()) return false;
  const std::function<void(ByteView)> on_bytes = found->second;  // it may close the connection
  on_bytes(bytes);
  return true;
}

void HostedProgram::note_end() {
  is_running_ = false;
  network_->ended();
  site_.output.flush(name_, site_.cluster.now());
}

std::string HostedProgram::evidence() const {
  site_.output.flush(name_, site_.cluster.now());
  return (last_problem_.empty() ? "" : printable(last_problem_) + "; ") + site_.output.last_output(name_, started_at_);
}

void HostedProgram::output(supervisor::OutputStream stream, std::string_view text) {
  constexpr std::size_t dump_bytes_max = std::size_t{8} << 20U;
  if (stack_dump_) return static_cast<void>(stack_dump_->append(text.substr(0, dump_bytes_max - stack_dump_->size())));
  if (private_timer_) return;
  site_.cluster.target.trace_output(slot_.node, text);
  if (callbacks_.on_output) callbacks_.on_output(stream, text);
  site_.output.append(name_, stream, text, site_.cluster.now(), callbacks_.on_line);
}

void HostedProgram::exited(supervisor::Exit exit) {
  if (private_timer_) return;
  site_.cluster.target.trace_output(slot_.node, program_exit_text(exit));
  note_end();
  if (callbacks_.on_exit) callbacks_.on_exit(exit);
}

void HostedProgram::problem(const supervisor::Problem& problem) {
  if (private_timer_) return;
  last_problem_ = problem.what;
  site_.on_problem({site_.cluster.now(), name_, problem});
}

void HostedProgram::wrote_file(std::string_view path) {
  if (callbacks_.on_write && !private_timer_) callbacks_.on_write(path);
}

}  // namespace squall::scenarios
