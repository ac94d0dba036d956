// Runs the coordinators of the cluster links that this broker is responsible for (raft::link_coordinator), and describes links.
// It starts no fiber in a cluster without links.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/node/metadata_source.h"
#include "broker/node/node_status.h"
#include "core/runtime/condition.h"
#include "core/runtime/metrics.h"

namespace squall::broker {

class QuorumMember;
struct LinkStatus;

// One entry of a link in DescribeConfigs.
struct LinkEntry {
  std::string key;
  std::optional<std::string> value;  // nothing for a secret
  bool is_setting = false;
};

class LinkService {
 public:
  // The references must outlive the service.
  LinkService(runtime::World& world, const BrokerConfig& config, const NodeStatus& status, MetadataSource& metadata,
              const QuorumMember& member);
  ~LinkService();
  LinkService(const LinkService&) = delete;
  LinkService& operator=(const LinkService&) = delete;

  // Called with each image before it is published. Never waits.
  void follow(const MetadataImage& image);
  // Never waits. A coordinator that waits for the controller continues until `cancel_reports`.
  void stop();
  // Never waits. Call it after the controller channel has stopped, which does not end a connect that gets no response.
  void cancel_reports();

  // Nothing if there is no such link. Only the link's coordinator adds its health and lag.
  [[nodiscard]] std::optional<std::vector<LinkEntry>> describe(const MetadataImage& image, const std::string& link) const;

 private:
  struct Worker {
    runtime::FiberId fiber;
    bool is_reporting = false;
    std::shared_ptr<const LinkStatus> status;  // null before the first pass, and while the link is idle
  };

  void coordinate(const std::string& link, Worker& worker);
  [[nodiscard]] bool is_responsible(const MetadataImage& image, const std::string& link) const;
  void collect(runtime::MetricPage& page) const;

  runtime::World& world_;
  const BrokerConfig& config_;
  const NodeStatus& status_;
  MetadataSource& metadata_;
  const QuorumMember& member_;
  std::map<std::string, Worker> workers_;
  Offset applied_end_{0};  // of the last image that `follow` saw
  runtime::Condition applied_;
  bool stopped_ = false;
  std::shared_ptr<const runtime::Metrics::Collector> collector_;
};

}  // namespace squall::broker
