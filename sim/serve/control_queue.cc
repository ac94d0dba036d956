#include "sim/serve/control_queue.h"

#include <sys/eventfd.h>

#include <utility>

#include "sim/serve/input.h"

namespace squall::scenarios {

ControlQueue::ControlQueue() : wake_{eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)} {}

std::optional<std::string> ControlQueue::command(std::string text) {
  if (text.size() > input_data_max) return std::nullopt;
  return submit({.command = std::move(text), .query = {}, .reply = {}});
}

std::optional<std::string> ControlQueue::query(std::function<std::string(ClusterRun&)> read) {
  return submit({.command = {}, .query = std::move(read), .reply = {}});
}

std::optional<std::string> ControlQueue::submit(Call call) {
  auto reply = call.reply.get_future();
  {
    const std::scoped_lock lock{mutex_};
    if (closed_) return std::nullopt;
    calls_.push_back(std::move(call));
  }
  eventfd_write(wake_.get(), 1);
  return reply.get();
}

void ControlQueue::stop() {
  const std::scoped_lock lock{mutex_};
  stop_requested_ = true;
  eventfd_write(wake_.get(), 1);
}

std::deque<ControlQueue::Call> ControlQueue::take() {
  eventfd_t count = 0;
  eventfd_read(wake_.get(), &count);
  const std::scoped_lock lock{mutex_};
  return std::exchange(calls_, {});
}

bool ControlQueue::stop_requested() {
  const std::scoped_lock lock{mutex_};
  return stop_requested_;
}

void ControlQueue::close() {
  const std::scoped_lock lock{mutex_};
  closed_ = true;
  for (Call& call : std::exchange(calls_, {})) call.reply.set_value(std::nullopt);
}

}  // namespace squall::scenarios
