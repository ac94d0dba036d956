// The composition root: the only class that knows all subsystems. It creates them, connects them, and starts and stops them in
// order. Subsystems never include this file; they reach upwards only through the callbacks and interfaces given to them here.
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <vector>

#include "broker/control/managed_control_plane.h"
#include "broker/control/quorum_member.h"
#include "broker/fetch/fetch_service.h"
#include "broker/handlers/controller/controller_handlers.h"
#include "broker/handlers/coordinator_kind.h"
#include "broker/link/link_service.h"
#include "broker/link/mirror/mirror_service.h"
#include "broker/metrics/broker_metrics.h"
#include "broker/monitoring/node_monitor.h"
#include "broker/network/server.h"
#include "broker/node/setting_warnings.h"
#include "broker/quotas/client_quotas.h"
#include "broker/quotas/connection_limiter.h"
#include "broker/replication/replication_service.h"
#include "broker/security/sasl/node_sasl.h"
#include "broker/security/tls/node_tls.h"
#include "broker/share/share_service.h"
#include "broker/wiring/coordinators.h"
#include "core/runtime/loggers.h"
#include "core/runtime/mutex.h"
#include "core/runtime/task.h"

namespace squall::broker {

class Authorizer;
class RemoteReader;
class TieredStorage;
class ZooKeeperPlane;

class BrokerNode final : private ControlPlaneHost {
 public:
  // Shared, because every fiber of the node keeps it alive.
  [[nodiscard]] static std::shared_ptr<BrokerNode> create(runtime::World& world, BrokerConfig config, NodeObserver* observer);
  // Use `create`. Does no I/O and starts no fiber.
  BrokerNode(runtime::World& world, BrokerConfig config, NodeObserver* observer);
  ~BrokerNode();
  BrokerNode(const BrokerNode&) = delete;
  BrokerNode& operator=(const BrokerNode&) = delete;

  // As in Broker.
  [[nodiscard]] std::expected<void, StartError> start();
  void stop();
  // May wait. Instead of `start`, on a DryRunWorld: runs the steps of a start that can reject the directories.
  [[nodiscard]] std::expected<void, StartError> check_storage();
  [[nodiscard]] std::optional<StartError> wait_until_failed() { return status_.wait_until_failed(); }

  void observe_groups(GroupObserver* observer) { coordinators_.groups.observe(observer); }
  [[nodiscard]] ApiTable& broker_apis() { return broker_apis_; }

  [[nodiscard]] const BrokerConfig& config() const { return config_; }
  [[nodiscard]] const ManagedControlPlane& control() const { return *control_; }
  [[nodiscard]] const QuorumMember& member() const { return member_; }
  [[nodiscard]] const LocalPartitions& partitions() const { return partitions_; }
  [[nodiscard]] const TransactionService& transactions() const { return coordinators_.transactions; }
  [[nodiscard]] const std::vector<runtime::Endpoint>& endpoints() const { return endpoints_; }
  [[nodiscard]] bool is_loading_logs() const { return is_loading_logs_; }
  [[nodiscard]] const ApiTable& apis(ListenerKind kind) const {
    return kind == ListenerKind::broker ? broker_apis_ : controller_apis_;
  }

 private:
  [[nodiscard]] ControlPlaneSetup control_setup();
  [[nodiscard]] QuorumMember::MakeExtension migration_factory();
  [[nodiscard]] std::unique_ptr<ManagedControlPlane> make_control_plane();

  // ---- api_tables.cc ----
  void build_api_tables();
  void add_broker_apis();
  void enforce_quotas();

  [[nodiscard]] std::expected<void, StartError> start_subsystems();
  [[nodiscard]] std::expected<void, StartError> bind_listeners();
  void load_acls();
  void scrub_and_repair();
  void change_damaged_replicas(const std::function<bool()>& change);
  void on_dir_failed(const std::string& dir);
  void on_log_moved(const log::Log& log);
  [[nodiscard]] std::int64_t clean_shutdown_epoch() const;

  void apply_listener_limits(const MetadataImage& image);
  void apply_settings(const MetadataImage& image, const ImageChange& change);
  void load_partitions(UnassignedLogs unassigned) override;
  void follow_during(const std::function<void()>& wait) override;
  void apply_image(const ImageRef& image, const ImageChange& change) override;
  void accept_connections(ListenerKind kind) override;
  void begin_serving() override;
  ControllerResult<ByteBuffer> serve_forwarded(ByteView request, const Principal& principal, ByteView client_address) override;

  runtime::World& world_;
  BrokerConfig config_;
  NodeTls tls_{world_, config_};
  NodeSasl sasl_{world_, config_, tls_, [this] { return member_.credential_image(); }};
  NodeObserver* observer_;  // may be null
  BrokerMetrics metrics_;
  NodeStatus status_;
  NodeIdentity identity_;
  AppliedMetadata applied_;
  SettingWarnings setting_warnings_{world_, config_.node_id};
  runtime::Mutex metadata_turn_;  // one image is applied at a time

  NodeStorage storage_;
  LocalPartitions partitions_;
  QuorumMember member_;
  ZooKeeperPlane* zookeeper_ = nullptr;  // `control_`, in ZooKeeper mode
  std::unique_ptr<ManagedControlPlane> control_;
  PartitionLookup lookup_;
  FetchService fetch_;
  ReplicationService replication_;
  Coordinators coordinators_;
  CoordinatorKinds coordinator_kinds_;
  ShareService shares_{world_, config_, status_, *control_, fetch_, coordinators_.groups};
  LinkService links_{world_, config_, status_, *control_, member_};
  std::unique_ptr<TieredStorage> tiered_;        // null without tiered storage
  std::unique_ptr<RemoteReader> remote_reader_;  // likewise
  MirrorService mirrors_{world_, member_};

  runtime::Loggers simulated_loggers_;  // used if the World has none
  ClientQuotas quotas_{world_, config_};
  ConnectionLimiter connection_limiter_{world_, config_};

  std::unique_ptr<Authorizer> authorizer_;  // null: every request is permitted
  ApiTable forwardable_apis_;               // the controller's handlers of the requests that brokers forward
  ForwardedRequests forwarded_;
  ApiTable broker_apis_;
  ApiTable controller_apis_;
  std::int64_t last_connection_ = 0;
  std::vector<runtime::Endpoint> endpoints_;
  // Null until the logs are open.
  std::unique_ptr<Server> broker_server_;
  std::unique_ptr<Server> controller_server_;
  NodeMonitor monitor_;
  runtime::Task<void> acl_loader_;
  bool is_loading_logs_ = false;
};

}  // namespace squall::broker
