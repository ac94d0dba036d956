#include "tools/doctor/sources/host_metrics.h"

#include <algorithm>
#include <array>
#include <cmath>

#include "core/base/json.h"
#include "tools/doctor/model/node_names.h"
#include "tools/doctor/sources/node_ids.h"
#include "tools/doctor/sources/scrape_clock.h"

namespace squall::doctor {
namespace {

struct NamedHost {
  const ExporterTarget* target = nullptr;
  std::string pod;
  std::string kernel_name{};
  std::vector<std::string> names;
};

std::vector<std::string> host_names_in(const Settings& labels) {
  return {target_label(labels, TargetLabel::host), target_label(labels, TargetLabel::host_address),
          host_of_address(label_in(labels, "instance")), host_of_address(label_in(labels, "endpoint"))};
}

std::vector<NamedHost> named_hosts(const std::vector<ExporterTarget>& targets) {
  std::vector<NamedHost> hosts;
  for (const ExporterTarget& target : targets) {
    if (target.labels.contains("persistentvolumeclaim")) continue;
    NamedHost host{
        .target = &target, .pod = target_label(target.labels, TargetLabel::pod), .names = host_names_in(target.labels)};
    const auto uname = std::ranges::find(target.entries, std::string_view{"name"}, &ExporterTarget::Entry::name);
    if (uname != target.entries.end()) host.kernel_name = label_in(uname->labels, "nodename");
    host.names.back() = host.kernel_name;  // its `endpoint` is the name of a port
    hosts.push_back(std::move(host));
  }
  return hosts;
}

bool is_short_host_name(const std::string& name, const std::string& full) {
  return name.find_first_not_of("0123456789.") != std::string::npos && full.starts_with(name + ".");
}

// Returns the targets that scrape the node's host; none if several machines match.
std::vector<const ExporterTarget*> targets_of_host(const std::vector<NamedHost>& hosts, const Settings& node) {
  std::vector<const ExporterTarget*> found;
  const auto select = [&](const auto& matches) {
    if (!found.empty()) return;
    std::set<std::string_view> machines;
    for (const NamedHost& host : hosts) {
      if (!matches(host)) continue;
      found.push_back(host.target);
      machines.insert(!host.names[0].empty() ? host.names[0] : host.kernel_name.empty() ? host.names[2] : host.kernel_name);
    }
    if (machines.size() > 1) found.clear();
  };
  const std::string pod = target_label(node, TargetLabel::pod);
  select([&](const NamedHost& host) { return !pod.empty() && host.pod == pod; });
  const std::vector<std::string> names = host_names_in(node);
  for (const std::string& name : names) {
    select([&](const NamedHost& host) { return !name.empty() && std::ranges::count(host.names, name) > 0; });
  }
  for (const std::string& name : names) {
    const auto is_alias = [&](const std::string& other) {
      return is_short_host_name(name, other) || is_short_host_name(other, name);
    };
    select([&](const NamedHost& host) { return std::ranges::any_of(host.names, is_alias); });
  }
  return found;
}

bool starts_with_one_of(std::string_view text, std::initializer_list<std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [text](std::string_view prefix) { return text.starts_with(prefix); });
}

struct HostCounter {
  std::string_view source;
  std::string_view target;
  std::string_view operation{};
};

constexpr auto host_counters = std::to_array<HostCounter>({
    {"cpu", "squall_host_cpu_seconds_total"},
    {"disk_busy", "squall_host_disk_busy_seconds_total"},
    {"read_seconds", "squall_host_disk_operation_seconds_sum", "read"},
    {"reads", "squall_host_disk_operation_seconds_count", "read"},
    {"write_seconds", "squall_host_disk_operation_seconds_sum", "write"},
    {"writes", "squall_host_disk_operation_seconds_count", "write"},
    {"retransmitted", "squall_host_tcp_retransmitted_segments_total"},
    {"segments", "squall_host_tcp_sent_segments_total"},
    {"swapped_in", "squall_host_swapped_pages_total"},
    {"swapped_out", "squall_host_swapped_pages_total"},
});

struct HostedNode {
  Settings labels;  // of squall_node_info
  ScrapeClock clock;
  bool has_disk_space = false;
};

class HostTranslator {
 public:
  HostTranslator(const HostedNode& node, const std::vector<const ExporterTarget*>& targets, SeriesSet& into)
      : node_{node},
        host_{targets},
        into_{into},
        instance_{label_in(node.labels, "instance")},
        interval_ms_{scrape_interval_ms(*targets.front()->pulse)} {}

  void translate_volume(const std::string& claim) {
    store_gauge("squall_disk_free_bytes", {{"dir", claim}}, host_.values("volume_free"));
    store_gauge("squall_disk_size_bytes", {{"dir", claim}}, host_.values("volume_size"));
  }

  void translate_host() {
    std::set<std::string> devices;
    for (const auto& [directory, mount] : data_volumes()) {
      devices.insert(disk_of(label_in(mount, "device")));
      if (node_.has_disk_space) continue;
      store_gauge("squall_disk_free_bytes", {{"dir", directory}}, host_.values("free", mount));
      store_gauge("squall_disk_size_bytes", {{"dir", directory}}, host_.values("size", mount));
    }
    devices.erase("");
    translate_counters(devices);
    store_gauge("squall_host_clock_offset_seconds", {}, host_.values("clock_offset"));
    if (!own("squall_network_capacity_bytes_per_second").empty()) return;
    ScrapeValues fastest = host_.clock.filled();
    for (const auto& [labels, speeds] : host_.family("link_speed")) {
      // Bridges and the interfaces of containers report a made-up speed.
      const std::string device = label_in(labels, "device");
      if (!starts_with_one_of(device, {"eth", "eno", "ens", "enp", "enP", "enx", "enX", "em", "bond", "team", "ib"})) continue;
      for (std::size_t i = 0; i < speeds.size(); ++i) {
        if (speeds[i] > 0) fastest[i] = std::fmax(fastest[i], speeds[i]);
      }
    }
    store_gauge("squall_network_capacity_bytes_per_second", {}, fastest);
  }

 private:
  [[nodiscard]] std::vector<const Series*> own(std::string_view name) const {
    return into_.select(name, {{"instance", instance_}});
  }

  // Returns the labels of the file system of each log directory.
  [[nodiscard]] std::map<std::string, Settings> data_volumes() const {
    std::map<std::string, Settings> volumes;
    std::map<std::string, Settings> mounts;
    for (const auto& [labels, values] : host_.family("size")) mounts[label_in(labels, "mountpoint")] = labels;
    // The paths in a pod are not those of its host, so the root file system says nothing.
    if (!target_label(node_.labels, TargetLabel::pod).empty()) {
      std::erase_if(mounts,
                    [](const auto& mount) { return mount.first == "/" || mount.first == "/var" || mount.first == "/var/lib"; });
    }
    std::set<std::string> directories;
    for (const std::string_view name : {"squall_broker_log_directory_offline", "squall_disk_free_bytes"}) {
      for (const Series* series : own(name)) directories.emplace(series->label("dir"));
    }
    for (const auto& [path, labels] : mounts) {  // a parent comes before its children
      for (const std::string& directory : directories) {
        // node_exporter omits the mounts below these, so their parent may be another file system.
        const auto is_omitted = [](std::string_view one) {
          return starts_with_one_of(one, {"/dev/", "/var/lib/docker/", "/var/lib/containers/storage/", "/var/lib/kubelet/"});
        };
        if (is_omitted(directory) && !is_omitted(path + "/")) continue;
        if ((directory + "/").starts_with(path == "/" ? path : path + "/")) volumes[directory] = labels;
      }
      if (directories.empty() && path.contains("kafka")) volumes[path] = labels;
    }
    return can_hold_logs(volumes) ? volumes : std::map<std::string, Settings>{};
  }

  // In another kind of container, a path can match the wrong file system. Half leaves room for compression.
  [[nodiscard]] bool can_hold_logs(const std::map<std::string, Settings>& volumes) const {
    double log_bytes = 0;
    for (const Series* size : own("squall_partition_size_bytes")) log_bytes += size->last().value;
    double volume_bytes = 0;
    for (const auto& [directory, mount] : volumes) {
      const Series size = as_series(host_.values("size", mount));
      volume_bytes += size.empty() ? 0 : size.last().value;
    }
    return volume_bytes >= log_bytes / 2;
  }

  // Returns the name under which the device, or the disk of a partition, has statistics; "" if it has none.
  [[nodiscard]] std::string disk_of(const std::string& path) const {
    std::string name = path.substr(path.rfind('/') + 1);
    for (const auto& [labels, values] : host_.family("mapped_device")) {
      if (label_in(labels, "name") == name) return label_in(labels, "device");
    }
    while (!name.empty() && !host_.family("disk_busy").contains({{"device", name}})) {
      if (!std::string_view{"0123456789p"}.contains(name.back())) return {};
      name.pop_back();
    }
    return name;
  }

  void translate_counters(const std::set<std::string>& devices) {
    std::map<std::pair<std::string_view, Settings>, ScrapeValues> totals;
    for (const HostCounter& counter : host_counters) {
      for (const auto& [labels, values] : host_.family(counter.source)) {
        const std::string device = label_in(labels, "device");
        const bool is_unrelated =
            devices.empty() ? starts_with_one_of(device, {"loop", "ram", "zram", "sr"}) : !devices.contains(device);
        if (!device.empty() && is_unrelated) continue;
        const Settings kept{
            {"device", device}, {"mode", label_in(labels, "mode")}, {"operation", std::string{counter.operation}}};
        add_scrape_values(totals[{counter.target, kept}], growth_at_node_scrapes(values));
      }
    }
    for (const auto& [key, growth] : totals) store(key.first, key.second, running_total(growth));
  }

  [[nodiscard]] Series as_series(const ScrapeValues& values) const {
    Series series{std::vector<StoredLabel>{}};
    for (std::size_t i = 0; i < values.size(); ++i) series.append(host_.clock.times_ms[i], values[i]);
    return series;
  }

  [[nodiscard]] ScrapeValues growth_at_node_scrapes(const ScrapeValues& counter) const {
    const Series series = as_series(counter);
    const std::vector<TimeMs>& times_ms = node_.clock.times_ms;
    ScrapeValues growth = node_.clock.filled();
    for (std::size_t i = 1; i < times_ms.size(); ++i) {
      const Window step{times_ms[i - 1], times_ms[i]};
      const std::optional<double> rate = series.rate(step);
      if (!rate) continue;
      growth[i] = *rate * step.seconds();
      if (std::isnan(growth[i - 1])) growth[i - 1] = 0;
    }
    return growth;
  }

  void store_gauge(std::string_view name, Settings labels, const ScrapeValues& values) {
    const Series series = as_series(values);
    ScrapeValues held;
    for (const TimeMs time_ms : node_.clock.times_ms) {
      const bool is_current = series.max({time_ms - 2 * interval_ms_, time_ms + interval_ms_}).has_value();
      held.push_back(is_current ? series.at(time_ms).value_or(series.first().value) : not_scraped);
    }
    store(name, std::move(labels), held);
  }

  void store(std::string_view name, Settings labels, const ScrapeValues& values) {
    labels["instance"] = instance_;
    labels["job"] = label_in(node_.labels, "job");
    node_.clock.store(into_, name, labels, values);
  }

  const HostedNode& node_;
  MergedTargets host_;
  SeriesSet& into_;
  std::string instance_;
  TimeMs interval_ms_;
};

// The claims of a StatefulSet's pod, and of Strimzi's, end in the pod's name.
std::map<std::string, std::vector<const ExporterTarget*>> volume_claims(const std::vector<ExporterTarget>& targets,
                                                                        const Settings& node) {
  std::map<std::string, std::vector<const ExporterTarget*>> claims;
  const std::string pod = target_label(node, TargetLabel::pod);
  for (const ExporterTarget& target : targets) {
    const std::string claim = label_in(target.labels, "persistentvolumeclaim");
    if (pod.empty() || !claim.ends_with("-" + pod)) continue;
    const std::string_view label = target.labels.contains("exported_namespace") ? "exported_namespace" : "namespace";
    if (label_in(target.labels, label) == target_label(node, TargetLabel::pod_namespace)) claims[claim].push_back(&target);
  }
  return claims;
}

std::vector<Settings> labels_of_raw_nodes(const RawMetrics& raw) {
  std::vector<Settings> nodes;
  for (const Series* info : raw.squall.select("squall_node_info")) nodes.push_back(labels_of(*info));
  for (const std::string_view name : raw.jmx.names()) {
    if (!name.starts_with("kafka.server.replicamanager.") && !name.ends_with(".activecontrollercount")) continue;
    for (const Series* series : raw.jmx.select(name)) nodes.push_back(labels_of(*series));
  }
  for (const Series* broker : raw.exporters.select("broker")) nodes.emplace_back()["endpoint"] = broker->label(".address");
  std::ranges::sort(nodes);
  nodes.erase(std::ranges::unique(nodes).begin(), nodes.end());
  return nodes;
}

}  // namespace

void translate_host_metrics(const SeriesSet& hosts, SeriesSet& metrics) {
  const std::vector<ExporterTarget> targets = exporter_targets(hosts);
  if (targets.empty()) return;
  const std::vector<NamedHost> named = named_hosts(targets);
  for (const auto& [instance, infos] : by_label(metrics.select("squall_node_info"), "instance")) {
    std::set<TimeMs> times_ms;
    for (const Series* info : infos) {
      for (const Sample& sample : info->samples()) times_ms.insert(sample.time_ms);
    }
    HostedNode node{.labels = labels_of(*infos.back()),
                    .clock = {{times_ms.begin(), times_ms.end()}},
                    .has_disk_space = !metrics.select("squall_disk_free_bytes", {{"instance", instance}}).empty()};
    if (!node.has_disk_space) {
      for (const auto& [claim, volume] : volume_claims(targets, node.labels)) {
        HostTranslator{node, volume, metrics}.translate_volume(claim);
        node.has_disk_space = true;
      }
    }
    if (const auto host = targets_of_host(named, node.labels); !host.empty())
      HostTranslator{node, host, metrics}.translate_host();
  }
}

std::optional<std::string> host_matcher(const RawMetrics& raw, std::string_view metric) {
  const bool is_volume = metric.starts_with("kubelet_");
  if (!is_volume && !raw.hosts.has("name")) return "";
  const std::vector<ExporterTarget> targets = exporter_targets(raw.hosts);
  const std::vector<NamedHost> named = named_hosts(targets);
  std::set<std::string> values;
  for (const Settings& node : labels_of_raw_nodes(raw)) {
    if (is_volume) {
      values.insert(target_label(node, TargetLabel::pod));
      continue;
    }
    for (const ExporterTarget* target : targets_of_host(named, node)) {
      values.insert(label_in(target->labels, target->labels.contains("__collector") ? "__collector" : "instance"));
    }
  }
  values.erase("");
  if (values.empty()) return std::nullopt;
  std::string pattern;
  for (const std::string& value : values) {
    pattern.append(pattern.empty() ? "" : "|").append(is_volume ? ".*-" : "");
    for (const char c : value) pattern.append(std::string_view{R"(\.+*?()|[]{}^$)"}.contains(c) ? "\\" : "").push_back(c);
  }
  return (is_volume ? "persistentvolumeclaim=~" : "instance=~") + Json{pattern}.dump() + ",";
}

}  // namespace squall::doctor
