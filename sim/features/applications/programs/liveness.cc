#include "sim/features/applications/programs/liveness.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/config_text.h"

namespace squall::scenarios {

LivenessProbe::LivenessProbe(ProgramSite& site, ProgramSlot slot, HostedProgram& program, const Variables& env,
                             std::function<void(bool)> on_result)
    : site_{site},
      spec_{site.cluster.plan.applications[slot.application]},
      program_{program},
      env_{env},
      on_result_{std::move(on_result)} {
  if (!spec_.liveness || spec_.liveness->command.empty()) return;
  const auto on_exit = [this](supervisor::Exit exit) {
    finish(is_clean_exit(exit) ? "" : "its command " + program_exit_text(exit));
  };
  command_ = std::make_unique<HostedProgram>(site, slot, program.name() + "-liveness", ProgramCallbacks{.on_exit = on_exit});
}

void LivenessProbe::start() {
  if (!spec_.liveness) return;
  results_ = {};
  started_ = site_.cluster.now();
  // A kubelet first probes at a random moment of the period. At the very start, no program could pass.
  schedule(started_ + std::max(spec_.liveness->initial_delay, spec_.liveness->period / 2));
}

void LivenessProbe::cancel() { end_attempt(); }

void LivenessProbe::end_attempt() {
  ++attempt_;
  if (command_) command_->kill();
  if (const auto connection = std::exchange(connection_, std::nullopt)) program_.close_local(*connection);
}

void LivenessProbe::schedule(Instant time) {
  site_.cluster.target.after(std::max(time - site_.cluster.now(), Duration{}), [this, attempt = attempt_] {
    if (attempt == attempt_) probe();
  });
}

void LivenessProbe::probe() {
  const ProbeSpec& probe = *spec_.liveness;
  asked_ = site_.cluster.now();
  site_.cluster.target.after(probe.timeout, [this, &probe, attempt = attempt_] {
    if (attempt != attempt_) return;
    finish(fmt::format("{} did not finish within {}", command_ ? "its command" : "GET " + probe.http, show(probe.timeout)));
  });
  if (!command_) return send_request(static_cast<std::uint16_t>(probe.port != 0 ? probe.port : spec_.port));
  command_->start("liveness", probe.command, env_);
}

void LivenessProbe::send_request(std::uint16_t port) {
  response_.clear();
  connection_ = program_.connect_locally(port, std::bind_front(&LivenessProbe::read_response, this));
  if (!connection_) return finish(fmt::format("it did not listen on port {} of its pod's address", port));
  if (spec_.liveness->http.empty()) return finish("");
  const std::string request =
      fmt::format("GET {} HTTP/1.1\r\nHost: {}:{}\r\nUser-Agent: kube-probe/1\r\nAccept: */*\r\nConnection: close\r\n\r\n",
                  spec_.liveness->http, program_.name(), port);
  program_.process().send(*connection_, as_bytes(request));
}

// No bytes mean that the program has closed the connection.
void LivenessProbe::read_response(ByteView bytes) {
  constexpr std::string_view start = "HTTP/1.1 ";
  constexpr std::size_t status_digits = 3;
  response_ += as_text(bytes);
  if (!bytes.empty() && response_.size() < start.size() + status_digits) return;
  const std::string& path = spec_.liveness->http;
  const auto status = response_.starts_with("HTTP/1.") && response_.size() > start.size()
                          ? config_text::parse_integer(response_.substr(start.size(), status_digits))
                          : std::nullopt;
  if (!status) return finish(fmt::format("GET {} got no HTTP response", path));
  finish(*status >= 200 && *status < 400 ? "" : fmt::format("GET {} returned {}", path, *status));
}

void LivenessProbe::finish(std::string failure) {
  end_attempt();
  const bool has_passed = failure.empty();
  const bool must_stop = results_.add(*spec_.liveness, has_passed, asked_ - started_);
  if ((has_passed ? results_.passes() : results_.failures()) == 1) streak_began_ = asked_;
  if (!has_passed) last_failure_ = std::move(failure);
  if (!must_stop) schedule(asked_ + spec_.liveness->period);
  on_result_(must_stop);
}

}  // namespace squall::scenarios
