// One cluster link as this broker's mirror partitions use it: it follows the source's leaders, and gives each partition to a
// fetcher for its leader.
//
// Its fibers keep it alive. No method waits.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/link/mirror/mirror_replica.h"
#include "core/client/cluster.h"
#include "raft/metadata/links.h"

namespace squall::broker {

class SourceFetcher;

struct SourceLimits {
  std::int32_t response_bytes = 0;   // fetch.max.bytes
  std::int32_t partition_bytes = 0;  // max.partition.fetch.bytes
  Duration wait{};                   // fetch.max.wait.ms
  std::uint32_t fetchers = 1;        // num.fetchers: connections to each source broker
};

[[nodiscard]] SourceLimits source_limits(const raft::LinkImage& link);

class SourceLink : public std::enable_shared_from_this<SourceLink> {
 public:
  SourceLink(std::shared_ptr<MirrorContext> context, raft::LinkImage link);

  void start();
  // The fibers end soon; one that writes to a log finishes that first.
  void stop();
  void set_replicas(std::vector<MirrorReplicaRef> replicas);
  [[nodiscard]] const raft::LinkImage& image() const { return link_; }

  // ---- for the fetchers ----
  [[nodiscard]] MirrorContext& context() const { return *context_; }
  [[nodiscard]] const client::ClusterOptions& options() const { return options_; }
  [[nodiscard]] const SourceLimits& limits() const { return limits_; }
  runtime::FiberId spawn(std::string_view name, std::function<void()> work);
  void refresh_metadata();
  // Counts every problem, and logs at most one in ten seconds.
  void note_problem(const std::string& reason);
  void note_failure(const runtime::Endpoint& peer, const client::Error& error);
  void count_bytes(std::size_t bytes) { bytes_.add(bytes); }

 private:
  struct SourceLeader {
    NodeId id = no_node;
    LeaderEpoch epoch = no_epoch;
  };
  struct SourceTopic {
    Uuid id;
    std::map<std::int32_t, SourceLeader> leaders;
  };
  using FetcherKey = std::pair<NodeId, std::uint32_t>;

  void run();
  [[nodiscard]] bool load_options();
  [[nodiscard]] bool connect();
  [[nodiscard]] bool fetch_metadata();
  void take_metadata(const protocol::MetadataResponse& response);
  [[nodiscard]] NodeId leader_of(MirrorReplica& replica);
  void assign();

  std::shared_ptr<MirrorContext> context_;
  runtime::World& world_;
  raft::LinkImage link_;
  SourceLimits limits_;
  client::ClusterOptions options_;  // without bootstrap servers until they are loaded
  runtime::Counter& bytes_;
  runtime::Counter& errors_;
  runtime::Condition changed_;
  runtime::FiberId fiber_;
  std::shared_ptr<client::Connection> connection_;  // for metadata
  std::size_t turn_ = 0;                            // among the brokers and the bootstrap servers
  std::map<NodeId, runtime::Endpoint> brokers_;
  std::map<std::string, SourceTopic, std::less<>> topics_;
  std::vector<MirrorReplicaRef> replicas_;
  std::map<FetcherKey, std::shared_ptr<SourceFetcher>> fetchers_;
  Instant next_message_{};
  bool is_stale_ = true;
  bool is_stopped_ = false;
};

}  // namespace squall::broker
