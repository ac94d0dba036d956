// The simulated operator runs `accept-loss` on a broker whose damaged partitions stay offline: at once for a disk that was
// replaced, and otherwise after the heal. That waives nothing: the checks judge the lost records.
#include <string>
#include <vector>

#include "core/log/damage/accepted_losses.h"
#include "core/log/files.h"
#include "sim/targets/sim/simulated_faults.h"

namespace squall::scenarios {
namespace {

bool has_damaged_leader(const SimulatedNode& node) {
  if (node.machine->state() != sim::NodeState::running || node.server.inspector == nullptr) return false;
  const auto& gauges = node.machine->world().metrics().gauges();
  const auto offline = gauges.find("squall_broker_damaged_leaders");
  return offline != gauges.end() && offline->second.value > 0;
}

void accept_listed_losses(const SimulatedNode& node, bool only_of_lost_disks) {
  std::vector<std::string> lists;
  for (const auto& disk : node.machine->disks()) {
    disk->names().for_each_file([&](const std::string& path, const sim::Inode&) {
      if (path.ends_with(log::damage_list_name)) lists.push_back(path);
    });
  }
  node.machine->spawn(
      "accept-loss", [&world = node.machine->world(), lists, only_of_lost_disks, running = node.server.commands] {
        for (const std::string& path : lists) {
          log::DamageList losses = log::read_damage_file(world, path).value_or(log::DamageList{});
          std::erase_if(losses, [&](const auto& loss) { return only_of_lost_disks && loss.second.to != log::unknown_end; });
          if (!losses.empty()) (void)log::add_accepted_losses(world, log::parent_of(path), losses);
        }
      });
}

}  // namespace

void accept_lasting_losses(sim::Simulation& simulation, const SimulatedNode& node, int seconds_offline) {
  constexpr int patience_seconds = 5;  // the other replicas may still be starting
  simulation.after(std::chrono::seconds{1}, [&simulation, &node, seconds_offline] {
    const int seconds = has_damaged_leader(node) ? seconds_offline + 1 : 0;
    if (seconds == patience_seconds) accept_listed_losses(node, false);
    accept_lasting_losses(simulation, node, seconds % patience_seconds);
  });
}

void accept_loss_of_disks(sim::Simulation& simulation, const SimulatedNode& node) {
  const bool is_due = has_damaged_leader(node);
  if (is_due) accept_listed_losses(node, true);
  simulation.after(std::chrono::milliseconds{is_due ? 1000 : 100},
                   [&simulation, &node] { accept_loss_of_disks(simulation, node); });
}

}  // namespace squall::scenarios
