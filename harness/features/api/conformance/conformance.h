// The admin operations that test the Kafka API itself, with boundary arguments and with requests that must be rejected.
// They use topics and groups of their own. docs/internals/conformance.md describes what they require.
#pragma once

#include <memory>

#include "harness/engine/context.h"
#include "runtime/world.h"

namespace squall::scenarios {

class ConformanceClient {
 public:
  ConformanceClient(RunContext& run, const ClientNode& node, runtime::World& world);
  ~ConformanceClient();
  ConformanceClient(const ConformanceClient&) = delete;
  ConformanceClient& operator=(const ConformanceClient&) = delete;

  // Each runs one round of requests, and may wait.
  void test_records();
  void test_topics();
  void test_cluster();
  void test_groups();

 private:
  struct State;
  void finish_round();

  std::unique_ptr<State> state_;
};

}  // namespace squall::scenarios
