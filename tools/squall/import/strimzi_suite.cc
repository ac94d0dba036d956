// Writes one scenario for each what-if question about a Strimzi cluster.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "core/base/plural.h"
#include "sim/scenario/language/replica_assignment.h"
#include "tools/squall/import/strimzi.h"

namespace squall::imports {
namespace {

using tools::toml_comment;
using tools::toml_text;

constexpr std::size_t loaded_topics_max = 20;
constexpr std::int64_t first_fault_s = 10;
// Far above the bound on outages, so that only a failover can meet the bound.
constexpr std::int64_t downtime_s = 240;
constexpr std::int64_t turn_s = downtime_s + 60;

struct WhatIf {
  std::string name;
  std::string title;
  std::string comment;
  std::string faults{};
  std::int64_t seconds = 0;
  bool doubles_traffic = false;
  bool is_planned = false;  // each server is stopped gracefully
};

std::string timed_fault(std::int64_t at, std::string_view action, std::string_view node, std::int64_t seconds) {
  return fmt::format("\n[[fault]]\nat = \"{}s\"\n{} = {{ node = \"{}\", for = \"{}s\" }}\n", at, action, node, seconds);
}

// Each target in turn, because a topic may have its only replica on any of them.
WhatIf with_turns(WhatIf question, std::string_view action, std::string_view prefix, std::int64_t count) {
  for (std::int64_t turn = 0; turn < count; ++turn)
    question.faults += timed_fault(first_fault_s + (turn * turn_s), action, fmt::format("{}.{}", prefix, turn + 1), downtime_s);
  question.seconds = first_fault_s + (count * turn_s);
  return question;
}

// All servers restart one by one. The step goes on after the heal, if it needs longer.
WhatIf with_restarts(WhatIf question, const StrimziCluster& cluster, std::string_view action, std::string_view keys) {
  constexpr std::int64_t restart_s = 30;
  question.faults = fmt::format("\n[[fault]]\nat = \"{}s\"\n{} = {{ node = \"all.servers\", for = \"{}s\"{} }}\n",
                                first_fault_s, action, restart_s, keys);
  const std::int64_t servers = cluster.brokers + (cluster.is_combined ? 0 : cluster.voters);
  question.seconds = first_fault_s + (servers * (restart_s + 15));
  question.is_planned = true;
  return question;
}

std::vector<WhatIf> questions_about(const StrimziCluster& cluster, Imported& result) {
  const bool is_ephemeral = cluster.machine.is_ephemeral;
  std::vector<WhatIf> all;
  all.push_back(with_turns({"broker-loss", "The loss of a broker must not stop writes", "Each broker in turn is killed."},
                           "crash", "broker", cluster.brokers));
  if (cluster.zones > 0) {
    all.push_back(with_turns({"zone-loss", "The loss of a zone must not stop writes", "Each zone in turn loses power."},
                             "power_cut", "rack", cluster.zones));
  }
  // A static quorum cannot replace a voter's disk.
  const std::int64_t kept = cluster.is_combined && cluster.voters < 3 ? cluster.voters : 0;
  if (kept == 0) {
    all.push_back(with_turns(
        {"disk-loss", "The loss of a broker's disks must not lose records", "Each broker in turn returns with empty disks."},
        "wipe", "broker", cluster.brokers));
  } else {
    result.note(NoteKind::ignored, cluster.source, "the loss of a disk, because a quorum of fewer than three cannot spare one");
  }
  all.push_back(with_restarts(
      {"rolling-update", "A rolling update must not stop writes", "Strimzi's operator replaces the pods one by one."}, cluster,
      "rolling_restart", R"(, wait = "strimzi")"));
  all.push_back(
      with_restarts({"node-drain", "Draining the nodes must not stop writes",
                     "Each pod is evicted as soon as the last one is ready, whether or not its replicas are in sync."},
                    cluster, "drain", ""));
  if (is_ephemeral) {
    result.note(NoteKind::question, cluster.source,
                "Can you afford to lose the data? The storage is ephemeral, so each new pod starts empty.");
  }
  if (cluster.voters < 3) {
    result.note(NoteKind::question, cluster.source,
                fmt::format("Is a quorum of {} intended? It cannot spare a server, and no leader is elected while one is away.",
                            cluster.voters));
  }
  all.push_back({"double-traffic", "Twice the traffic must not stop writes", "Each producer doubles its rate.", "",
                 2 * first_fault_s + 60, true});
  return all;
}

std::string cluster_lines(const StrimziCluster& cluster) {
  const StrimziMachine& machine = cluster.machine;
  std::string text = fmt::format("\n[cluster]\nemulate = \"kafka\"\nbrokers = {}\n{} = {}\n", cluster.brokers,
                                 cluster.uses_zookeeper ? "ensemble" : "controllers", cluster.voters);
  if (cluster.is_combined) text += "combined = true\n";
  if (cluster.zones > 0) text += fmt::format("racks = {}\n", cluster.zones);
  text += "hardware = \"cloud-ssd\"\n";
  if (machine.disks > 1) text += fmt::format("disks = {}\n", machine.disks);
  if (machine.disk_bytes > 0) text += fmt::format("disk_size = \"{}\"\n", size_text(machine.disk_bytes));
  if (!machine.volume.empty()) text += fmt::format("disk.volume = \"{}\"\n", machine.volume);
  if (machine.heap > 0) text += fmt::format("heap = \"{}\"\n", size_text(machine.heap));
  if (machine.memory > 0) text += fmt::format("memory = \"{}\"\n", size_text(machine.memory));
  if (machine.cpu_limit > 0) text += fmt::format("cpu_quota = {}\n", machine.cpu_limit);
  return text + tools::settings_table("cluster.config", cluster.settings);
}

std::string kubernetes_lines(const StrimziMachine& machine) {
  std::string text = "\n[kubernetes]\n";
  if (machine.grace_period_s) text += fmt::format("grace_period = \"{}s\"\n", *machine.grace_period_s);
  if (machine.is_ephemeral) text += "volumes = \"ephemeral\"\n";
  return text + "dns_delay = \"5s\"  # assumed\n";
}

// The placement of a cluster without `broker.rack`, if its brokers' order happens to follow the zones.
std::string unaware_assignment(const StrimziCluster& cluster, const StrimziTopic& topic) {
  std::vector<std::int64_t> by_zone;
  for (std::int64_t zone = 1; zone <= cluster.zones; ++zone) {
    for (std::int64_t broker = zone; broker <= cluster.brokers; broker += cluster.zones) by_zone.push_back(broker);
  }
  std::vector<std::string> lists;
  for (std::int64_t partition = 0; partition < std::min(topic.partitions, cluster.brokers); ++partition) {
    lists.push_back(fmt::to_string(fmt::join(std::span{by_zone}.first(static_cast<std::size_t>(topic.replication)), ":")));
    std::ranges::rotate(by_zone, by_zone.begin() + 1);
  }
  return fmt::to_string(fmt::join(lists, ","));
}

// One topic of each kind comes first, because topics of one kind fail alike.
std::set<std::string> choose_loaded_topics(const StrimziCluster& cluster) {
  std::set<std::string> chosen;
  std::set<std::pair<std::int64_t, std::string>> kinds;
  for (const StrimziTopic& topic : cluster.topics) {
    const auto min_isr = topic.settings.find("min.insync.replicas");
    if (kinds.emplace(topic.replication, min_isr == topic.settings.end() ? "" : min_isr->second).second)
      chosen.insert(topic.name);
  }
  for (const StrimziTopic& topic : cluster.topics) {
    if (chosen.size() < loaded_topics_max) chosen.insert(topic.name);
  }
  return chosen;
}

std::string topic_lines(const StrimziCluster& cluster, const WhatIf& question, const std::set<std::string>& loaded) {
  std::string text;
  for (const StrimziTopic& topic : cluster.topics) {
    doctor::Settings settings = topic.settings;
    if (!cluster.is_rack_aware && cluster.zones > 0 && cluster.brokers > cluster.zones)
      settings.emplace(scenarios::replica_assignment_key, unaware_assignment(cluster, topic));
    text += fmt::format("\n[[topic]]\nname = {}\npartitions = {}\nreplication = {}\n{}", toml_text(topic.name),
                        topic.partitions, topic.replication, tools::settings_table("topic.config", settings));
    if (!loaded.contains(topic.name)) continue;
    // Each partition needs a record every few seconds, or its outage would go unseen.
    const std::int64_t rate = std::max<std::int64_t>(5, topic.partitions / 4);
    text += fmt::format(
        "\n[[workload]]\nproduce = {}\nclient = \"java\"\npartition = \"round-robin\"\nrate = \"{}/s\"  # assumed\nrecord_size "
        "= 500  # assumed\n",
        toml_text(topic.name), rate);
    if (question.doubles_traffic)
      text += fmt::format("rate_changes = [{{ at = \"{}s\", to = \"{}/s\" }}]  # twice the rate\n", first_fault_s, 2 * rate);
  }
  return text + fmt::format("\n[[workload]]\nname = \"readers\"\nconsume = {}\ngroup = \"readers\"\nclient = \"java\"\n",
                            toml_list({loaded.begin(), loaded.end()}));
}

}  // namespace

void write_strimzi_suite(const StrimziCluster& cluster, const std::string& folder, Imported& result) {
  const std::set<std::string> loaded = choose_loaded_topics(cluster);
  if (loaded.size() < cluster.topics.size()) {
    result.note(
        NoteKind::assumed, cluster.source,
        fmt::format("{} of the {} topics have traffic, among them one for each pair of replicas and min.insync.replicas",
                    loaded.size(), cluster.topics.size()));
  }
  result.note(NoteKind::assumed, cluster.source,
              "Java clients with their defaults, including acks=all; no TLS; the hardware profile cloud-ssd");
  result.note(NoteKind::assumed, cluster.source,
              "the name of a new pod gives its old address for 5 s, which is CoreDNS's default TTL");
  result.note(NoteKind::question, cluster.source,
              "What are the topics' rates and record sizes? Replace the lines marked `assumed`. Until then, the suite tests "
              "availability and not capacity.");
  for (const WhatIf& question : questions_about(cluster, result)) {
    std::string text = toml_comment(fmt::format("Written by `squall import` for the Kafka cluster {}.", cluster.name)) +
                       toml_comment(question.comment);
    text +=
        fmt::format("title = {}\n\n[run]\nduration = \"{}s\"\nheal = \"2m\"\n", toml_text(question.title), question.seconds);
    text += "\n[expect]\n";
    if (question.doubles_traffic) {
      text += "lost_max = 0\nlatency_p99_max = \"< 1s\"\nlag_max = \"< 10s\"\n";
    } else {
      // A restart is shorter than that bound.
      text += question.is_planned
                  ? "lost_max = 0\noutage_max = \"< 20s\"\n"
                  : "lost_max = 0\noutage_max = \"< 2m\"  # Java's delivery.timeout.ms, after which sends fail\n";
    }
    text +=
        cluster_lines(cluster) + kubernetes_lines(cluster.machine) + question.faults + topic_lines(cluster, question, loaded);
    result.files.push_back({folder + question.name + ".toml", std::move(text), cluster.source});
  }
}

}  // namespace squall::imports
