// Reads Kafka, KafkaNodePool and KafkaTopic resources.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>
#include <map>
#include <set>

#include "core/base/config_text.h"
#include "core/base/plural.h"
#include "tools/squall/import/strimzi.h"

namespace squall::imports {
namespace {

using enum NoteKind;

constexpr std::int64_t usual_zones = 3;
constexpr std::int64_t topic_partitions_max = 10'000;

std::string resource_name(const Yaml& resource) { return resource["metadata"]["name"].text(); }

bool is_strimzi_kind(const Yaml& resource, std::string_view kind) {
  return resource["kind"].text() == kind && resource["apiVersion"].text().starts_with("kafka.strimzi.io/");
}

bool is_zone_key(const Yaml& key) { return key.text().ends_with("/zone"); }

bool is_spread_over_zones(const Yaml& pod) {
  const auto has_zone = [](const Yaml& one) {
    return is_zone_key(one["topologyKey"]) || is_zone_key(one["podAffinityTerm"]["topologyKey"]);
  };
  const Yaml apart = pod["affinity"]["podAntiAffinity"];
  return std::ranges::any_of(pod["topologySpreadConstraints"].items(), has_zone) ||
         std::ranges::any_of(apart["requiredDuringSchedulingIgnoredDuringExecution"].items(), has_zone) ||
         std::ranges::any_of(apart["preferredDuringSchedulingIgnoredDuringExecution"].items(), has_zone);
}

void add_required_zones(const Yaml& pod, std::set<std::string>& zones) {
  for (const Yaml& term :
       pod["affinity"]["nodeAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]["nodeSelectorTerms"].items()) {
    for (const Yaml& match : term["matchExpressions"].items()) {
      if (!is_zone_key(match["key"]) || match["operator"].text() != "In") continue;
      for (const Yaml& zone : match["values"].items()) zones.insert(zone.text());
    }
  }
}

double cores_of(const Yaml& value) {
  double number = 0;
  std::string milli;
  if (!RE2::FullMatch(value.text(), R"(([0-9]*\.?[0-9]+)(m?))", &number, &milli) || number <= 0)
    value.fail("must be a number of cores, such as 2 or 500m");
  return milli.empty() ? number : number / 1000;
}

doctor::Settings kafka_settings_of(const Yaml& config) {
  doctor::Settings settings;
  for (const auto& [key, value] : config.members()) {
    // Helm prints a large integer as 6.048e+08.
    double number = 0;
    if (value.kind() == Yaml::Kind::list) {
      std::vector<std::string> words;
      for (const Yaml& word : value.items()) words.push_back(word.text());
      settings[key] = fmt::to_string(fmt::join(words, ","));
    } else {
      const bool is_float = RE2::FullMatch(value.text(), R"(([0-9](?:\.[0-9]+)?e\+[0-9]{1,2}))", &number);
      settings[key] = is_float ? fmt::format("{:.0f}", number) : value.text();
    }
  }
  return settings;
}

class StrimziReader {
 public:
  StrimziReader(const Yaml& source, const std::vector<Yaml>& resources, Imported& result)
      : resources_{resources},
        result_{result},
        kafka_{source["spec"]["kafka"]},
        cluster_{.source = source, .name = resource_name(source)} {}

  StrimziCluster read(const std::vector<Yaml>& pools, const std::vector<Yaml>& topics) && {
    if (!kafka_)
      cluster_.source.fail("this Kafka resource has no spec.kafka; if it is a patch, import the output of `kubectl kustomize`");
    result_.note_other_keys(cluster_.source["spec"], "Kafka " + cluster_.name, " kafka zookeeper ");
    result_.note_other_keys(kafka_, "spec.kafka", " replicas config storage resources jvmOptions rack template livenessProbe ");
    if (kafka_["livenessProbe"])
      result_.note(ignored, kafka_["livenessProbe"],
                   "livenessProbe, because Strimzi's probe passes during a log recovery and a pause");
    read_nodes(pools);
    read_zones(pools);
    read_settings();
    for (const Yaml& topic : topics) read_topic(topic);
    return std::move(cluster_);
  }

 private:
  // A pool's key replaces that of spec.kafka.
  [[nodiscard]] Yaml inherited(const Yaml& spec, std::string_view key) const { return spec[key] ? spec[key] : kafka_[key]; }

  void read_nodes(const std::vector<Yaml>& pools) {
    if (const Yaml zookeeper = cluster_.source["spec"]["zookeeper"]) {
      cluster_.uses_zookeeper = true;
      cluster_.voters = zookeeper["replicas"].integer("replicas", 1, tools::simulated_controllers_max);
      result_.note_other_keys(zookeeper, "spec.zookeeper", " replicas ");
    }
    if (pools.empty() && !cluster_.uses_zookeeper)
      cluster_.source.fail(
          fmt::format("Kafka {} has no node pool; add the files of its KafkaNodePool resources", cluster_.name));
    if (pools.empty()) add_brokers(kafka_, kafka_["replicas"].integer("replicas", 1, tools::simulated_brokers_max));
    std::int64_t dual = 0;
    for (const Yaml& pool : pools) dual += read_pool(pool);
    if (cluster_.brokers == 0 || cluster_.voters == 0) {
      cluster_.source.fail(fmt::format("no node of {} has the role {}; add the file of that KafkaNodePool", cluster_.name,
                                       cluster_.brokers == 0 ? "broker" : "controller"));
    }
    if (std::cmp_greater(cluster_.brokers, tools::simulated_brokers_max) ||
        std::cmp_greater(cluster_.voters, tools::simulated_controllers_max)) {
      cluster_.source.fail(
          fmt::format("Squall simulates at most {} brokers and {} controllers; lower `replicas` in a copy of the pools",
                      tools::simulated_brokers_max, tools::simulated_controllers_max));
    }
    cluster_.is_combined = dual == cluster_.voters;
    if (dual > 0 && !cluster_.is_combined)
      result_.note(assumed, cluster_.source, "all controllers have their own machines, although some are also brokers");
  }

  // Returns the number of nodes with both roles.
  std::int64_t read_pool(const Yaml& pool) {
    const Yaml spec = pool["spec"];
    const std::int64_t replicas = spec["replicas"].integer("replicas", 0, 10'000);
    std::set<std::string> roles;
    for (const Yaml& role : spec["roles"].items()) {
      if (role.text() != "broker" && role.text() != "controller") role.fail("a role must be broker or controller");
      roles.insert(role.text());
    }
    if (roles.empty()) spec.fail("`roles` is missing; list broker, controller or both");
    result_.note_other_keys(spec, "KafkaNodePool " + resource_name(pool),
                            " replicas roles storage resources jvmOptions template ");
    const bool is_voter = roles.contains("controller") && !cluster_.uses_zookeeper;
    if (is_voter) cluster_.voters += replicas;
    if (!roles.contains("broker")) {
      if (is_voter) result_.note(assumed, pool, "the controllers have the same disks and limits as the brokers");
      return 0;
    }
    if (spec["storage"] && kafka_["storage"])
      result_.note(ignored, kafka_["storage"], "spec.kafka.storage, because Strimzi uses the storage of the node pools");
    if (replicas > 0) add_brokers(spec, replicas);
    return is_voter ? replicas : 0;
  }

  void add_brokers(const Yaml& spec, std::int64_t count) {
    const StrimziMachine machine = machine_of(spec);
    if (cluster_.brokers > 0 && machine != cluster_.machine)
      result_.note(assumed, spec,
                   "the broker pools differ, and all brokers are like those of the pool with the least disk space");
    if (cluster_.brokers == 0 || machine.disks * machine.disk_bytes < cluster_.machine.disks * cluster_.machine.disk_bytes)
      cluster_.machine = machine;
    cluster_.brokers += count;
  }

  StrimziMachine machine_of(const Yaml& spec) {
    constexpr std::int64_t grace_period_s_max = 3'600;  // as in a scenario; a shutdown is far shorter
    constexpr std::int64_t default_heap_max = std::int64_t{5} << 30U;
    StrimziMachine machine;
    const Yaml storage = inherited(spec, "storage");
    const std::vector<Yaml> volumes = storage["type"].text() == "jbod" ? storage["volumes"].items() : std::vector{storage};
    machine.disks = std::max<std::int64_t>(std::ssize(volumes), 1);
    for (const Yaml& volume : volumes) add_volume(volume, machine);
    if (const Yaml grace = inherited(spec, "template")["pod"]["terminationGracePeriodSeconds"])
      machine.grace_period_s = std::min(grace.integer("terminationGracePeriodSeconds", 0, INT32_MAX), grace_period_s_max);
    const Yaml limits = inherited(spec, "resources")["limits"];
    if (limits["memory"]) machine.memory = size_of(limits["memory"]);
    if (limits["cpu"]) machine.cpu_limit = cores_of(limits["cpu"]);
    if (const Yaml heap = inherited(spec, "jvmOptions")["-Xmx"]) {
      machine.heap = size_of(heap, true);
    } else if (machine.memory > 0) {
      machine.heap = std::min(machine.memory / 2, default_heap_max);
      result_.note(assumed, limits,
                   fmt::format("a heap of {}, which is Strimzi's default for this memory limit", size_text(machine.heap)));
    }
    return machine;
  }

  void add_volume(const Yaml& volume, StrimziMachine& machine) {
    machine.is_ephemeral = machine.is_ephemeral || volume["type"].text() == "ephemeral";
    if (const Yaml size = volume["size"] ? volume["size"] : volume["sizeLimit"]) {
      const std::int64_t bytes = size_of(size);
      if (machine.disk_bytes > 0 && machine.disk_bytes != bytes)
        result_.note(assumed, size, "each volume has the size of the smallest");
      machine.disk_bytes = machine.disk_bytes > 0 ? std::min(machine.disk_bytes, bytes) : bytes;
    }
    std::string type = volume["class"].text();
    for (const Yaml& one : resources_) {
      if (one["kind"].text() == "StorageClass" && resource_name(one) == volume["class"].text())
        type = one["parameters"]["type"].text();
    }
    if (std::string found; RE2::PartialMatch(type, R"(\b(gp2|gp3|st1|sc1)\b)", &found)) {
      machine.volume = found;
      result_.note(assumed, volume, fmt::format("the volumes are EBS {} with its default limits", found));
    }
  }

  void read_zones(const std::vector<Yaml>& pools) {
    std::vector<Yaml> specs{kafka_};
    for (const Yaml& pool : pools) specs.push_back(pool["spec"]);
    std::set<std::string> named;
    bool is_spread = false;
    for (const Yaml& spec : specs) {
      result_.note_other_keys(spec["template"], "template", " pod ");
      const Yaml pod = spec["template"]["pod"];
      result_.note_other_keys(pod, "template.pod", " affinity topologySpreadConstraints terminationGracePeriodSeconds ");
      is_spread = is_spread || is_spread_over_zones(pod);
      add_required_zones(pod, named);
    }
    cluster_.is_rack_aware = static_cast<bool>(kafka_["rack"]);
    if (!cluster_.is_rack_aware && !is_spread && named.empty())
      return result_.note(
          question, kafka_,
          "Do the pods run in several zones? Without `rack` or a spread constraint, the loss of a zone is not tested.");
    cluster_.zones = std::min(named.empty() ? usual_zones : std::ssize(named), cluster_.brokers);
    result_.note(assumed, kafka_, fmt::format("the pods are spread evenly over {} (`racks`)", counted(cluster_.zones, "zone")));
    if (!cluster_.is_rack_aware && cluster_.brokers > cluster_.zones)
      result_.note(assumed, kafka_,
                   "without `rack`, Kafka may put all replicas of a partition in one zone, and the scenarios do so");
  }

  void read_settings() {
    all_settings_ = kafka_settings_of(kafka_["config"]);
    cluster_.settings =
        result_.usable_settings(kafka_["config"], "the brokers", tools::scenario_broker_settings(all_settings_));
  }

  [[nodiscard]] std::int64_t number_or_default(const Yaml& spec, std::string_view key, std::string_view setting,
                                               std::int64_t most) const {
    if (spec[key]) return spec[key].integer(key, 1, most);
    return kafka_["config"][setting] ? kafka_["config"][setting].integer(setting, 1, most) : 1;
  }

  void read_topic(const Yaml& resource) {
    const Yaml spec = resource["spec"];
    StrimziTopic topic{spec["topicName"] ? spec["topicName"].text() : resource_name(resource)};
    if (topic.name.starts_with("__")) return result_.note(ignored, resource, "the internal topic " + topic.name);
    if (!RE2::FullMatch(topic.name, "[a-zA-Z0-9._-]{1,249}"))
      resource.fail("this topic has no valid name; use 1 to 249 letters, digits, dots, - and _");
    if (!topic_names_.insert(topic.name).second)
      resource.fail(fmt::format("the topic {} is defined twice; remove one", topic.name));
    topic.partitions = number_or_default(spec, "partitions", "num.partitions", topic_partitions_max);
    topic.replication = number_or_default(spec, "replicas", "default.replication.factor", INT16_MAX);
    if (topic.replication > cluster_.brokers) {
      spec.fail(
          fmt::format("the topic {} has {} replicas, but the cluster has {}; Kafka would reject it too, so lower `replicas`",
                      topic.name, topic.replication, counted(cluster_.brokers, "broker")));
    }
    topic.settings = result_.usable_settings(spec, "topics",
                                             tools::scenario_topic_settings(kafka_settings_of(spec["config"]), all_settings_));
    cluster_.topics.push_back(std::move(topic));
  }

  const std::vector<Yaml>& resources_;
  Imported& result_;
  Yaml kafka_;
  StrimziCluster cluster_;
  doctor::Settings all_settings_;
  std::set<std::string> topic_names_;
};

bool belongs_to(const Yaml& resource, const Yaml& kafka, bool is_only_cluster) {
  const std::string label = resource["metadata"]["labels"]["strimzi.io/cluster"].text();
  const std::string own_space = resource["metadata"]["namespace"].text();
  const std::string kafka_space = kafka["metadata"]["namespace"].text();
  if (!own_space.empty() && !kafka_space.empty() && own_space != kafka_space) return false;
  if (label.empty()) return is_only_cluster;
  return label == resource_name(kafka);
}

// Stands for the topics that clients create.
void add_default_topic(StrimziCluster& cluster, Imported& result) {
  const Yaml config = cluster.source["spec"]["kafka"]["config"];
  const Yaml factor = config["default.replication.factor"];
  const std::int64_t replication = factor ? factor.integer("default.replication.factor", 1, cluster.brokers) : 1;
  cluster.topics.push_back({"example", cluster.brokers, replication});
  result.note(question, cluster.source,
              fmt::format("Which topics does {} have? Add the files of its KafkaTopic resources. Until then, the topic "
                          "`example` has the default of {}.",
                          cluster.name, counted(replication, "replica")));
}

}  // namespace

std::vector<StrimziCluster> read_strimzi(const std::vector<Yaml>& resources, Imported& result) {
  std::vector<Yaml> kafkas;
  std::vector<Yaml> parts;
  std::set<std::string> other_kinds;
  Yaml first_other;
  for (const Yaml& one : resources) {
    if (is_strimzi_kind(one, "Kafka")) {
      if (std::ranges::count(kafkas, resource_name(one), resource_name) > 0)
        one.fail("an earlier Kafka resource has the same name; import one file or environment at a time");
      kafkas.push_back(one);
    } else if (is_strimzi_kind(one, "KafkaNodePool") || is_strimzi_kind(one, "KafkaTopic")) {
      parts.push_back(one);
    } else if (one["kind"].text() != "StorageClass") {
      if (other_kinds.empty()) first_other = one;
      other_kinds.insert(one["kind"].text());
    }
  }
  if (kafkas.empty())
    resources.front().fail("no file has a Kafka resource of kafka.strimzi.io; add the file that defines the cluster");
  if (!other_kinds.empty())
    result.note(ignored, first_other, "resources of the kinds " + tools::short_list({other_kinds.begin(), other_kinds.end()}));
  for (const Yaml& part : parts) {
    if (std::ranges::none_of(kafkas, [&](const Yaml& kafka) { return belongs_to(part, kafka, kafkas.size() == 1); }))
      result.note(ignored, part,
                  fmt::format("{} {}, whose namespace or label strimzi.io/cluster matches none of these clusters",
                              part["kind"].text(), resource_name(part)));
  }
  std::vector<StrimziCluster> clusters;
  for (const Yaml& kafka : kafkas) {
    std::map<std::string, std::vector<Yaml>> own;  // by kind
    for (const Yaml& part : parts) {
      if (!belongs_to(part, kafka, kafkas.size() == 1)) continue;
      std::vector<Yaml>& of_kind = own[part["kind"].text()];
      if (part["kind"].text() == "KafkaNodePool" && std::ranges::count(of_kind, resource_name(part), resource_name) > 0)
        part.fail("an earlier KafkaNodePool has the same name; import one file or environment at a time");
      of_kind.push_back(part);
    }
    StrimziCluster& cluster =
        clusters.emplace_back(StrimziReader{kafka, resources, result}.read(own["KafkaNodePool"], own["KafkaTopic"]));
    std::ranges::sort(cluster.topics, {}, &StrimziTopic::name);
    if (cluster.topics.empty()) add_default_topic(cluster, result);
  }
  return clusters;
}

}  // namespace squall::imports
