// What the controller is doing: steps, one after the other, some of which wait for the ensemble.
//
// A step may add more: they come when it has ended, in the order in which it added them, and before what was there already. So
// a procedure reads from top to bottom, though its parts run in as many calls as the ensemble takes:
//
//   work.ask(Round{...});        // reads the state of many partitions
//   work.then([&] { decide(); }) // when all answers are there
//
// A round asks for many znodes at once, as many as are allowed in flight, and gets the answers in order. What a lost connection
// leaves open is asked for again.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "broker/zookeeper/controller/effects.h"

namespace squall::zookeeper {

struct Round {
  std::size_t count = 0;
  // Makes the request number i, when it is its turn.
  std::function<ZnodeRequest(std::size_t i)> request;
  std::function<void(std::size_t i, ErrorCode error, ZnodeResponse& response)> answer;
};

class Work {
 public:
  explicit Work(std::size_t in_flight_max) : in_flight_max_{in_flight_max} {}
  Work(const Work&) = delete;
  Work& operator=(const Work&) = delete;

  void then(std::function<void()> step) { added_.emplace_back(std::move(step)); }
  void ask(Round round) { added_.emplace_back(std::move(round)); }

  // Goes on until something is waited for, or nothing is left; what is to be asked is appended.
  void run(std::vector<ZnodeAsk>& asks);
  // False if nobody waits for it. `run` is to follow.
  [[nodiscard]] bool answered(ZnodeAnswered& event);
  // Forgets everything, also from within a step. What is still answered is dropped.
  void drop();
  [[nodiscard]] bool idle() const { return round_ == nullptr && plan_.empty() && added_.empty(); }

 private:
  using Step = std::variant<std::function<void()>, Round>;
  struct OpenRound {
    Round round;
    std::size_t next = 0;
    std::size_t answered = 0;
  };

  void plan_added();
  void send(OpenRound& open, std::size_t index, std::vector<ZnodeAsk>& asks);

  std::size_t in_flight_max_;
  std::vector<Step> plan_;   // the last is the next
  std::vector<Step> added_;  // by the step that runs, or the round
  std::shared_ptr<OpenRound> round_;
  std::map<ZnodeTag, std::size_t> in_flight_;  // which request of the round it is
  std::vector<std::size_t> again_;
  ZnodeTag next_tag_{1};
};

}  // namespace squall::zookeeper
