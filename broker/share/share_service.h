// Share groups (KIP-932) on one broker. This is the only header of the folder that the rest of the broker includes.
#pragma once

#include <memory>

#include "broker/handlers/coordinator_kind.h"
#include "broker/network/api_table.h"
#include "broker/node/metadata_image.h"

namespace squall::broker {

class ControlPlane;
struct FetchService;
class NodeStatus;
class PartitionTable;
class BrokerConfig;

namespace share {
struct ShareParts;
}

class ShareService {
 public:
  // All references must outlive the service. Does no I/O and starts no fiber.
  ShareService(runtime::World& world, const BrokerConfig& config, NodeStatus& status, ControlPlane& control,
               FetchService& fetch, GroupService& groups);
  ~ShareService();
  ShareService(const ShareService&) = delete;
  ShareService(ShareService&&) = delete;
  ShareService& operator=(const ShareService&) = delete;
  ShareService& operator=(ShareService&&) = delete;

  void add_apis(ApiTable& table, CoordinatorKinds& coordinators);
  // Call it after the roles of `partitions` have changed. Never waits.
  void follow(const MetadataImage& image, const PartitionTable& partitions);
  // Fails all requests that wait. Waits only for the shards of the share coordinator.
  void begin_stop();
  // Waits for the remaining fibers. Call it when they can no longer wait for the controller.
  void stop();

 private:
  std::unique_ptr<share::ShareParts> parts_;
};

}  // namespace squall::broker
