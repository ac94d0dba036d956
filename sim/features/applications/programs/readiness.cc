#include "sim/features/applications/programs/readiness.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "sim/scenario/language/trigger_words.h"

namespace squall::scenarios {
namespace {

constexpr Duration readiness_poll_interval = std::chrono::milliseconds{50};
constexpr Duration readiness_command_interval = std::chrono::milliseconds{500};
constexpr Duration readiness_command_limit = std::chrono::seconds{30};
constexpr Duration optional_request_wait = std::chrono::seconds{15};

}  // namespace

ReadinessProbe::ReadinessProbe(ProgramSite& site, ProgramSlot slot, HostedProgram& program, const Variables& env,
                               std::function<void()> on_ready)
    : site_{site},
      spec_{site.cluster.plan.applications[slot.application]},
      program_{program},
      env_{env},
      on_ready_{std::move(on_ready)} {
  if (spec_.ready.command.empty()) return;
  const auto on_exit = [this](supervisor::Exit exit) {
    pending_.command = !is_clean_exit(exit);
    next_command_at_ = site_.cluster.now() + readiness_command_interval;
    finish_if_met();
  };
  command_ = std::make_unique<HostedProgram>(site, slot, program.name() + "-ready", ProgramCallbacks{.on_exit = on_exit});
}

void ReadinessProbe::start() {
  const ReadinessSpec& ready = spec_.ready;
  pending_ = {
      .output = !ready.output.empty(), .port = ready.port, .request = !ready.request.empty(), .command = command_ != nullptr};
  if (!ready.has_condition()) pending_ = {.port = spec_.port != 0, .request = spec_.port == 0};
  // A program need not use Kafka, and a process that starts later may have no partition or nothing left to send.
  const bool needs_request = ready.has_condition() && site_.cluster.begun == Instant{};
  const Duration wait = std::min(optional_request_wait, ready.timeout / 2);
  request_awaited_until_ = needs_request ? end_of_time : site_.cluster.now() + wait;
  next_command_at_ = site_.cluster.now() + readiness_poll_interval;
  is_waiting_ = true;
  ++starts_;
  poll();
}

void ReadinessProbe::cancel() {
  is_waiting_ = false;
  if (command_) command_->kill();
}

void ReadinessProbe::poll() {
  const Instant now = site_.cluster.now();
  if (pending_.port && program_.is_listening()) pending_.port = false;
  if (now >= request_awaited_until_) pending_.request = false;
  if (pending_.command && !pending_.port && !pending_.output && now >= next_command_at_) {
    command_->kill();
    command_->start("ready", spec_.ready.command, env_);
    next_command_at_ = now + readiness_command_limit;
  }
  finish_if_met();
  site_.cluster.target.after(readiness_poll_interval, [this, number = starts_] {
    if (is_waiting_ && number == starts_) poll();
  });
}

void ReadinessProbe::saw_line(std::string_view line) {
  if (pending_.output && line.contains(spec_.ready.output)) pending_.output = false;
  finish_if_met();
}

void ReadinessProbe::saw_request(std::string_view api) {
  const std::string& wanted = spec_.ready.request;
  if (wanted.empty() || wanted == any_subject || wanted == api) pending_.request = false;
  finish_if_met();
}

void ReadinessProbe::finish_if_met() {
  if (!is_waiting_ || pending_.output || pending_.port || pending_.request || pending_.command) return;
  is_waiting_ = false;
  on_ready_();
}

std::string ReadinessProbe::unmet_condition() const {
  if (pending_.output) return fmt::format("it has not printed \"{}\"", printable(spec_.ready.output));
  if (pending_.port) return "it does not listen on the port in PORT";
  if (pending_.command) return fmt::format("its `ready.command` has not succeeded ({})", command_->evidence());
  const std::string& api = spec_.ready.request;
  return fmt::format("it has sent no {} request", api.empty() || api == any_subject ? "Kafka" : api);
}

}  // namespace squall::scenarios
