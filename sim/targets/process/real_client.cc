#include "sim/targets/process/real_client.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/runtime/deadline.h"

namespace squall::scenarios {
namespace {

constexpr Duration client_exit_grace = std::chrono::milliseconds{1};

}  // namespace

void RealClient::start(std::string_view process, std::function<void(runtime::World&)> main, std::function<void()> on_stop) {
  process_ = process;
  main_ = std::move(main);
  restart();
  on_stop_ = std::move(on_stop);
}

void RealClient::restart() {
  SQUALL_ASSERT(state() == ProcessState::stopped && main_, "a client is restarted after its process has ended");
  const ClientWorld* previous = worlds_.empty() ? nullptr : &worlds_.back();
  ClientWorld& world = worlds_.emplace_back(host_, cluster_, address_, random_.fork(std::to_string(incarnation())));
  on_stop_ = nullptr;
  main_fiber_ = {};
  stop_requested_ = false;
  world.spawn(process_, [this, &world, previous] { run_main(world, previous); });
}

void RealClient::run_main(ClientWorld& world, const ClientWorld* previous) {
  // Both incarnations would use the same `ClientNode`.
  while (previous != nullptr && !previous->has_unwound()) runtime::sleep_for(world, client_exit_grace);
  main_fiber_ = world.current_fiber();
  if (std::exchange(stop_requested_, false)) request_stop();
  try {
    main_(world);
  } catch (const runtime::FiberCancelled&) {
    if (world.is_dead()) throw;
  }
  if (world.is_dead()) return;
  main_fiber_ = {};
  stop_requested_ = true;
  runtime::sleep_for(world, client_exit_grace);
  world.kill();
}

void RealClient::request_stop() {
  if (state() == ProcessState::stopped || std::exchange(stop_requested_, true) || !main_fiber_) return;
  if (on_stop_) {
    world().spawn("stop", on_stop_);
  } else {
    world().cancel(main_fiber_);
  }
}

void RealClient::kill() {
  if (!worlds_.empty()) worlds_.back().kill();
}

void RealClient::pause() {
  if (!worlds_.empty()) worlds_.back().pause();
}

void RealClient::resume() {
  if (!worlds_.empty()) worlds_.back().resume();
}

ProcessState RealClient::state() const {
  if (worlds_.empty() || worlds_.back().is_dead()) return ProcessState::stopped;
  return worlds_.back().is_paused() ? ProcessState::paused : ProcessState::running;
}

bool RealClient::has_unwound() const { return std::ranges::all_of(worlds_, &ClientWorld::has_unwound); }

}  // namespace squall::scenarios
