#include "tools/doctor/model/node_names.h"

namespace squall::doctor {
namespace {

std::vector<std::string_view> target_label_spellings(TargetLabel which) {
  switch (which) {
    case TargetLabel::node_id: return {"nodeid", "brokerid", "kafkanodeid", "kafkabrokerid"};
    case TargetLabel::pod: return {"pod", "podname", "kubernetespodname", "k8spodname", "statefulsetkubernetesiopodname"};
    case TargetLabel::pod_namespace: return {"namespace", "kubernetesnamespace", "k8snamespacename"};
    case TargetLabel::host: return {"node", "nodename", "kubernetesnode", "k8snodename", "host", "hostname"};
    case TargetLabel::host_address: return {"nodeip", "hostip"};
    case TargetLabel::rack: return {"rack", "rackid", "brokerrack"};
    case TargetLabel::zone: return {"zone", "az", "availabilityzone", "topologykubernetesiozone"};
    case TargetLabel::region: return {"region", "topologykubernetesioregion", "datacenter", "dc"};
    case TargetLabel::version: return {"kafkaversion", "version", "appkubernetesioversion"};
    case TargetLabel::cluster: break;
  }
  return {"strimziiocluster", "kafkacluster", "cluster", "clustername"};
}

}  // namespace

std::optional<NodeId> real_node_id(const ClusterInfo& cluster, std::optional<NodeId> id) {
  const auto node = id ? cluster.nodes.find(*id) : cluster.nodes.end();
  return node == cluster.nodes.end() || node->second.has_id ? id : std::nullopt;
}

std::string id_or_instance(const ClusterInfo& cluster, NodeId id) {
  return real_node_id(cluster, id) ? std::to_string(id.value()) : cluster.nodes.at(id).instance;
}

Settings labels_of(const Series& series) {
  Settings labels;
  for (const StoredLabel& label : series.labels()) labels.emplace(*label.name, *label.value);
  return labels;
}

std::string target_label(const Settings& labels, TargetLabel which) {
  for (const std::string_view spelling : target_label_spellings(which)) {
    for (const auto& [name, value] : labels) {
      if (!value.empty() && name.size() >= spelling.size() && flattened_name(name) == spelling) return value;
    }
  }
  return {};
}

std::string flattened_name(std::string_view name) {
  std::string flat;
  for (const char c : name) {
    if (c >= 'A' && c <= 'Z') flat += static_cast<char>(c - 'A' + 'a');
    if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) flat += c;
  }
  return flat;
}

}  // namespace squall::doctor
