#include "tools/squall/doctor/what_if/questions.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/plural.h"
#include "sim/scenario/language/error.h"
#include "tools/doctor/model/units.h"
#include "tools/squall/doctor/scenario_text.h"

namespace squall::what_if {
namespace {

Exposure exposure_of(const Model& model, const Question& question) {
  const std::ptrdiff_t at_once = question.kind == Kind::rolling_restart ? 1 : std::ssize(question.stopped);
  const auto count_stopped = [&](const auto& is_affected) {
    return static_cast<std::size_t>(std::min(at_once, std::ranges::count_if(question.stopped, is_affected)));
  };
  Exposure exposure;
  exposure.unwritable_before = model.offline_partitions;
  const std::size_t voters =
      model.is_combined ? count_stopped([&](BrokerIndex one) { return one < model.voters; }) : question.stopped_voters.size();
  exposure.loses_quorum = model.voters - voters < model.majority;
  for (const Partition& partition : model.partitions) {
    const std::size_t lost = count_stopped([&](BrokerIndex one) { return std::ranges::count(partition.replicas, one) > 0; });
    const std::size_t left = partition.replicas.size() - lost;
    if (left >= partition.min_isr) continue;
    if (partition.replicas.size() < partition.min_isr && !partition.is_internal) ++exposure.unwritable_before;
    ++exposure.unwritable;
    exposure.topics.insert(partition.topic);
    if (!partition.is_internal) exposure.blocks_writes = true;
    if (left > 0) continue;
    ++exposure.offline;
    exposure.offline_bytes += partition.size_bytes;
    if (!partition.has_size) exposure.has_all_sizes = false;
    if (partition.readers > 0) exposure.blocks_reads = true;
  }
  return exposure;
}

// The bytes per second that these brokers receive as leaders, and then the number of partitions that they lead.
std::pair<double, std::size_t> leader_load(const Model& model, const std::vector<BrokerIndex>& brokers) {
  std::pair<double, std::size_t> load;
  for (const Partition& one : model.partitions) {
    if (one.takes_load() && std::ranges::count(brokers, one.replicas.front()) > 0)
      load = {load.first + one.bytes_per_second, load.second + 1};
  }
  return load;
}

// Chooses the rack whose loss does the most harm, and among equals the busiest.
void choose_rack(const Model& model, Question& question) {
  std::map<std::string, Question> racks;
  for (BrokerIndex at = 0; at < model.brokers.size(); ++at)
    racks.try_emplace(model.brokers[at].rack, question).first->second.stopped.push_back(at);
  for (std::size_t at = 0; at < model.voter_racks.size(); ++at) {
    racks.try_emplace(model.voter_racks[at], question).first->second.stopped_voters.push_back(at);
  }
  const auto worst = std::ranges::max_element(racks, {}, [&](const auto& one) {
    const Exposure exposure = exposure_of(model, one.second);
    return std::tuple{exposure.loses_quorum, exposure.offline, exposure.unwritable, leader_load(model, one.second.stopped)};
  });
  question = worst->second;
  const std::size_t voters = question.stopped_voters.size();
  question.event =
      fmt::format("Rack {} loses power for {}, with {}{}.", worst->first, doctor::duration_text(question.away_seconds),
                  counted(question.stopped.size(), "broker"),
                  voters == 0 ? "" : " and " + counted(voters, model.uses_zookeeper ? "ZooKeeper server" : "controller"));
}

std::string obstacle_of(const Model& model, Kind kind) {
  if (std::ranges::none_of(model.partitions, &Partition::takes_load))
    return "no writable partition was seen: each is internal, offline or below min.insync.replicas";
  if (kind == Kind::double_traffic) {
    if (!model.has_rates) return "no rate is known; sample for longer with --duration, or add metrics";
    return model.bytes_per_second > 0 ? "" : "nothing was produced while the cluster was observed";
  }
  if (model.brokers.size() == 1) return "the cluster has one live broker, so everything is unavailable without it";
  if (kind == Kind::rack_loss && model.racks == 0)
    return "not every broker has a known rack; set broker.rack, and add --bootstrap-server";
  if (kind == Kind::rack_loss && model.racks == 1)
    return "all live brokers are in one rack, so everything is unavailable without it";
  return kind == Kind::rebuild && !model.has_sizes ? "no partition size is known; add --bootstrap-server" : "";
}

void choose_event(const Model& model, std::optional<BrokerIndex> given, Question& question) {
  std::vector<BrokerIndex> all;
  for (BrokerIndex at = 0; at < model.brokers.size(); ++at) all.push_back(at);
  const bool is_loss = question.kind == Kind::broker_loss || question.kind == Kind::rack_loss;
  question.away_seconds = is_loss ? model.down_seconds : model.restart_seconds;
  const std::string away = doctor::duration_text(question.away_seconds);
  const auto data_of = [&](BrokerIndex one) { return total_on(model, one, &Partition::size_bytes); };
  const auto is_vital_voter = [&](BrokerIndex one) { return model.is_combined && model.voters < 3 && one < model.voters; };
  switch (question.kind) {
    case Kind::broker_loss:
      question.stopped = {
          given.value_or(std::ranges::max(all, {}, [&](BrokerIndex one) { return leader_load(model, {one}); }))};
      question.event = fmt::format("The process of {}{} is killed, and returns after {}.",
                                   model.brokers[question.stopped[0]].name, given ? "" : ", the busiest,", away);
      break;
    case Kind::rack_loss: choose_rack(model, question); break;
    case Kind::rebuild:
      question.stopped = {given.value_or(
          std::ranges::max(all, {}, [&](BrokerIndex one) { return std::pair{!is_vital_voter(one), data_of(one)}; }))};
      question.event = fmt::format("The machine of {}{} fails, and returns after {} without its {}.",
                                   model.brokers[question.stopped[0]].name, given || is_vital_voter(0) ? "" : ", the fullest,",
                                   away, doctor::bytes_text(data_of(question.stopped[0])));
      if (is_vital_voter(question.stopped[0]))
        question.obstacle =
            model.brokers[question.stopped[0]].name + " is also a controller, and the quorum cannot spare its disk";
      break;
    case Kind::rolling_restart:
      question.stopped = all;
      question.event = fmt::format("Each of {} shuts down for {}. The next one waits until all replicas are in sync.",
                                   counted(all.size(), "broker"), away);
      break;
    case Kind::double_traffic:
      question.away_seconds = 0;
      question.event =
          fmt::format("Every producer doubles its rate, to {}/s in total.", doctor::bytes_text(2 * model.bytes_per_second));
      break;
  }
  question.exposure = exposure_of(model, question);
}

}  // namespace

double total_on(const Model& model, BrokerIndex broker, double Partition::* figure) {
  double sum = 0;
  for (const Partition& one : model.partitions) sum += std::ranges::count(one.replicas, broker) > 0 ? one.*figure : 0;
  return sum;
}

std::expected<std::vector<Question>, std::string> choose_questions(const Model& model, const Options& options,
                                                                   const std::string& obstacle) {
  std::vector<Question> questions{{Kind::broker_loss, "broker-loss", "Loss of a broker"},
                                  {Kind::rack_loss, "rack-loss", "Loss of a rack"},
                                  {Kind::rebuild, "rebuild", "Rebuild of a broker"},
                                  {Kind::rolling_restart, "rolling-restart", "Rolling restart"},
                                  {Kind::double_traffic, "double-traffic", "Doubled traffic"}};
  std::vector<std::string_view> names;
  for (const Question& one : questions) names.emplace_back(one.name);
  for (const std::string& name : options.questions) {
    if (std::ranges::count(names, name) == 0)
      return std::unexpected{"--question: no such question" + scenarios::suggestion(name, names)};
  }
  std::erase_if(questions, [&](const Question& one) {
    return !options.questions.empty() && std::ranges::count(options.questions, one.name) == 0;
  });
  std::optional<BrokerIndex> given;
  std::vector<std::string> ids;
  for (const Broker& one : model.brokers) {
    if (one.label == options.broker) given = ids.size();
    ids.push_back(one.label);
  }
  if (options.broker && !given && !ids.empty())
    return std::unexpected{
        fmt::format("--broker: {} is not a live broker; choose one of {}", *options.broker, tools::short_list(ids))};
  for (Question& question : questions) {
    question.obstacle = obstacle.empty() ? obstacle_of(model, question.kind) : obstacle;
    if (question.obstacle.empty()) choose_event(model, given, question);
  }
  return questions;
}

}  // namespace squall::what_if
