#include "sim/components/node/simulated_node.h"

namespace squall::components {

SimulatedNode::SimulatedNode(ComponentRun& run)
    : run_{run}, simulation_{{.seed = run.seed()}}, node_{simulation_.add_node({.name = "node"})} {
  simulation_.on_disk_call([this](sim::Node&, sim::DiskCall, std::string_view) {
    const bool is_due = calls_left_ == 0;
    if (calls_left_ >= 0) --calls_left_;
    if (is_due) request_stop(armed_stop_);
  });
}

void SimulatedNode::run(const sim::ProcessFunction& process) {
  bool has_returned = false;
  node_.start("component", [&](runtime::World& world) {
    process(world);
    has_returned = node_.state() == sim::NodeState::running;
    simulation_.stop();
  });
  while (!has_returned) {
    if (node_.state() != sim::NodeState::running) node_.restart();
    const std::size_t started = run_.results().size();
    const sim::RunEnd end = simulation_.run_for(std::chrono::hours{1});
    if (end == sim::RunEnd::stopped || run_.results().size() > started) continue;
    run_.expect(false, "operation-hangs", "the operation did not finish");
    break;
  }
  node_.crash();
}

void SimulatedNode::stop(NodeStop how) {
  request_stop(how);
  while (true) node_.world().park();
}

void SimulatedNode::stop_after_disk_calls(std::int64_t calls, NodeStop how) {
  calls_left_ = calls;
  armed_stop_ = how;
}

void SimulatedNode::request_stop(NodeStop how) {
  simulation_.interrupt([this, how] {
    last_stop_ = how;
    switch (how) {
      case NodeStop::crash: node_.crash(); break;
      case NodeStop::power_cut: node_.power_cut(); break;
      case NodeStop::power_cut_dropping_all: node_.power_cut({.keep = 0, .drop = 1, .tear = 0}); break;
    }
    simulation_.stop();
  });
}

}  // namespace squall::components
