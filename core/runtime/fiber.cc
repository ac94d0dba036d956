#include "core/runtime/fiber.h"

#include <cxxabi.h>

#include <algorithm>
#include <exception>
#include <utility>

#include "core/base/assert.h"

namespace squall::runtime {
namespace {

namespace context = boost::context;

// Hands a pooled stack to Boost.Context; taking it back is the engine's work, once the fiber has left it.
struct PooledStack {
  context::stack_context allocate() { return {}; }
  void deallocate(context::stack_context&) {}
};

}  // namespace

FiberEngine::FiberEngine(std::size_t stack_bytes) : stacks_{stack_bytes}, thread_globals_{abi::__cxa_get_globals()} {}

FiberEngine::~FiberEngine() {
  SQUALL_ASSERT(alive_ == 0, "a world ends only after its fibers");
  closing_ = true;
  for (const auto& fiber : fibers_) {
    switch_to(*fiber);
    SQUALL_ASSERT(!fiber->context_, "an unused slot leaves its stack when it is told to");
  }
}

Fiber& FiberEngine::create(std::string_view name, FiberFunction function) {
  Fiber& fiber = free_slots_.empty() ? grow() : *fibers_[free_slots_.back()];
  free_slots_.pop_back();
  if (++fiber.id_.generation == 0) ++fiber.id_.generation;
  fiber.birth_ = ++births_;
  fiber.owner = nullptr;
  fiber.deadline = end_of_time;
  fiber.timer = Fiber::no_timer;
  fiber.queued = fiber.parked = fiber.permit = false;
  fiber.cancel_requested = fiber.cancel_delivered = fiber.deadline_hit = false;
  fiber.name_ = name;
  fiber.function_ = std::move(function);
  fiber.globals_ = {};
  fiber.alive_ = true;
  ++alive_;
  return fiber;
}

Fiber& FiberEngine::grow() {
  fibers_.push_back(std::make_unique<Fiber>());
  Fiber& fiber = *fibers_.back();
  fiber.id_.slot = static_cast<std::uint32_t>(fibers_.size() - 1);
  fiber.stack_ = stacks_.take();
  context::stack_context stack;
  stack.sp = fiber.stack_.top;
  stack.size = fiber.stack_.size;
  fiber.context_ = context::fiber{std::allocator_arg, context::preallocated{stack.sp, stack.size, stack}, PooledStack{},
                                  [this, &fiber](context::fiber&& scheduler) {
                                    scheduler_ = std::move(scheduler);
                                    run_slot(fiber);
                                    return std::move(scheduler_);
                                  }};
  free_slots_.reserve(fibers_.size());
  free_slots_.push_back(fiber.id_.slot);
  return fiber;
}

// The bottom frame of a slot's stack: one fiber after the other.
void FiberEngine::run_slot(Fiber& fiber) {
  arrive_on_stack(nullptr, &scheduler_stack_bottom_, &scheduler_stack_size_);
  while (!closing_) {
    run_function(fiber);
    fiber.alive_ = false;
    switch_back(fiber);
  }
  // Not null, which would free the fake frames of this stack at once: those of Boost below this one are still to be left.
  leave_stack(&fiber.fake_stack_, scheduler_stack_bottom_, scheduler_stack_size_);
}

void FiberEngine::run_function(Fiber& fiber) {
  try {
    if (!fiber.cancel_requested) fiber.function_();
  } catch (const FiberCancelled&) {
    // The fiber has been unwound: that is all there was to do.
  } catch (const std::exception& error) {
    assert_failed(error.what(), fiber.name_, 0);
  }
  fiber.function_ = nullptr;
}

void FiberEngine::retire(const Fiber& fiber) {
  free_slots_.push_back(fiber.id_.slot);
  --alive_;
}

std::vector<Fiber*> FiberEngine::living() const {
  std::vector<Fiber*> result;
  for (const auto& fiber : fibers_) {
    if (fiber->alive_) result.push_back(fiber.get());
  }
  std::ranges::sort(result, {}, &Fiber::birth);
  return result;
}

}  // namespace squall::runtime
