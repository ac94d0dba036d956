#include "sim/targets/process/process_target.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/runtime/deadline.h"

namespace squall::scenarios {
namespace {

// For conditions that nothing signals. Timers are exact.
constexpr Duration target_poll_interval = std::chrono::milliseconds{5};
// Several JVMs may have to start on few cores.
constexpr Duration boot_limit = std::chrono::minutes{5};

// A server starts only after those of a lower rank are ready, so that it does not time out waiting for them.
int boot_rank(const NodeLayout& node) {
  if (node.server == nullptr) return 0;
  return node.server->is_controller ? 1 : 2;
}

}  // namespace

ProcessTarget::ProcessTarget(ProcessTargetOptions options)
    : options_{std::move(options)}, world_{options_.world}, random_{options_.seed}, view_{world_} {}

void ProcessTarget::attach(TargetSetup setup) {
  runner_ = world_.current_fiber();
  setup_ = std::make_unique<TargetSetup>(std::move(setup));
  cluster_ = std::make_unique<RealCluster>(RealCluster{.world = world_,
                                                       .setup = *setup_,
                                                       .launcher = options_.launcher,
                                                       .layout = options_.layout,
                                                       .view = view_,
                                                       .may_boot = [this](const NodeLayout& one) { return may_boot(one); },
                                                       .abort = [this](std::string why) { abort(std::move(why)); }});
  if (options_.network == nullptr) return;
  tasks_.push_back(runtime::start_task(world_, "cuts", [this] { abort(faults_.maintain_cuts(world_, *options_.network)); }));
}

void ProcessTarget::shut_down() {
  timers_.clear();
  for (const Node& one : nodes_) one.process->kill();
  tasks_.clear();
  view_.stop();
  while (!std::ranges::all_of(clients_, [](const auto& one) { return one.second->has_unwound(); })) {
    runtime::sleep_for(world_, target_poll_interval);
  }
}

void ProcessTarget::abort(std::string why) {
  if (failure_.empty()) failure_ = std::move(why);
  stopped_ = true;
  options_.on_abort();
}

bool ProcessTarget::must_stop() {
  if (options_.is_interrupted()) abort("interrupted by a signal");
  return stopped_;
}

void ProcessTarget::after(Duration delay, std::move_only_function<void()> callback) {
  timers_.emplace(now() + std::min(delay, end_of_time - now()), std::move(callback));
  world_.unpark(runner_);
}

RunOutcome ProcessTarget::run_until(Instant limit, const std::function<bool()>& done) {
  if (!origin_) boot();
  while (!must_stop() && !(done && done())) {
    const Instant next = timers_.empty() ? end_of_time : timers_.begin()->first;
    if (next <= std::min(now(), limit)) {
      timers_.extract(timers_.begin()).mapped()();
    } else if (now() >= limit) {
      break;
    } else {
      (void)world_.park_until(world_.now() + std::min(std::min(next, limit) - now(), target_poll_interval));
    }
  }
  return RunOutcome::returned;
}

bool ProcessTarget::may_boot(const NodeLayout& server) const {
  return origin_ || std::ranges::all_of(servers_, [&](const auto& entry) {
           const RealServer& other = *entry.second;
           return boot_rank(other.layout()) >= boot_rank(server) || other.incarnation() == 0 || other.is_ready();
         });
}

const RealServer* ProcessTarget::starting_server() const {
  const RealServer* first = nullptr;
  for (const auto& [index, server] : servers_) {
    const bool starts = server->state() == ProcessState::stopped ? !server->start_failure().empty() : !server->is_stopping();
    if (!starts || server->is_ready()) continue;
    if (first == nullptr || boot_rank(server->layout()) < boot_rank(first->layout())) first = server;
  }
  return first;
}

void ProcessTarget::boot() {
  const Instant limit = world_.now() + boot_limit;
  for (const RealServer* server = starting_server(); server != nullptr && !must_stop(); server = starting_server()) {
    if (world_.now() >= limit) {
      abort(fmt::format("{} is not ready after {}; {}", server->layout().name, show(boot_limit), server->log_tail()));
    }
    runtime::sleep_for(world_, target_poll_interval);
  }
  origin_ = world_.now();
}

void ProcessTarget::await_restarts(Duration limit) {
  (void)run_until(now() + limit, [this] { return starting_server() == nullptr; });
  const RealServer* server = starting_server();
  if (stopped_ || server == nullptr) return;
  const std::string& why = server->start_failure();
  setup_->on_violation("recovers", fmt::format("{} has not become ready after the heal{}{}", server->layout().name,
                                               why.empty() ? "" : ": it ", why));
}

void ProcessTarget::add_server(NodeIndex index, const NodeLayout& layout) {
  const auto position = static_cast<std::size_t>(&layout - options_.layout.nodes.data());
  const int network = options_.network == nullptr ? -1 : options_.network->namespace_of(position);
  auto server = std::make_unique<RealServer>(*cluster_, index, layout, network);
  servers_[index] = server.get();
  tasks_.push_back(runtime::start_task(world_, "server", [supervised = server.get()] { supervised->supervise(); }));
  nodes_.push_back({.name = layout.name, .address = layout.host, .process = std::move(server)});
  watch_node(view_, index, layout, setup_->plan);
}

NodeIndex ProcessTarget::add_node(const NodeSpec& spec) {
  const auto index = static_cast<NodeIndex>(nodes_.size());
  if (spec.role != NodeRole::client) {
    add_server(index, *options_.layout.find(spec.name));
    return index;
  }
  const std::string address = options_.network == nullptr ? "" : PrivateNetwork::client_address(index);
  auto client = std::make_unique<RealClient>(world_, options_.layout, address, random_.fork("node " + spec.name));
  clients_[index] = client.get();
  nodes_.push_back({.name = spec.name, .address = address, .process = std::move(client)});
  return index;
}

runtime::Endpoint ProcessTarget::endpoint(NodeIndex index, ListenerKind listener) const {
  return servers_.at(index)->layout().endpoint(listener);
}

// The first client's timeouts must not include the servers' start.
void ProcessTarget::start_client(NodeIndex index, std::string_view process, std::function<void(runtime::World&)> main,
                                 std::function<void()> on_stop) {
  if (!origin_) boot();
  clients_.at(index)->start(process, std::move(main), std::move(on_stop));
}

}  // namespace squall::scenarios
