// Passes commands and queries from other threads to the simulator's thread.
#pragma once

#include <deque>
#include <future>
#include <mutex>

#include "core/runtime/linux/unique_fd.h"
#include "sim/serve/extension.h"

namespace squall::scenarios {

class ControlQueue final : public ControlChannel {
 public:
  struct Call {
    std::string command;
    std::function<std::string(ClusterRun&)> query;  // empty for a command
    std::promise<std::optional<std::string>> reply;
  };

  ControlQueue();

  [[nodiscard]] std::optional<std::string> command(std::string text) override;
  [[nodiscard]] std::optional<std::string> query(std::function<std::string(ClusterRun&)> read) override;
  void stop() override;

  // ---- for the simulator's thread ----
  // Readable while there is something to take.
  [[nodiscard]] int descriptor() const { return wake_.get(); }
  // The caller must set each reply.
  [[nodiscard]] std::deque<Call> take();
  [[nodiscard]] bool stop_requested();
  // Waiting and later callers get no reply.
  void close();

 private:
  [[nodiscard]] std::optional<std::string> submit(Call call);

  runtime::UniqueFd wake_;
  std::mutex mutex_;
  std::deque<Call> calls_;
  bool stop_requested_ = false;
  bool closed_ = false;
};

}  // namespace squall::scenarios
