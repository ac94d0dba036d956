// A link coordinator's requests to the source or the destination. Nothing is retried: the next pass repeats what failed.
// Errors are sentences for the operator. For one fiber.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/client/cluster.h"
#include "core/client/connector.h"
#include "core/client/offsets.h"
#include "core/client/topic_partition.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

template <class T>
using LinkOutcome = std::expected<T, std::string>;

struct LinkedTopic {
  struct Leader {
    NodeId id = no_node;
    LeaderEpoch epoch = no_epoch;
  };
  protocol::ErrorCode error{};  // TOPIC_AUTHORIZATION_FAILED also if the link may describe the topic, but not read it
  Uuid id;
  bool is_internal = false;
  std::size_t replication_factor = 0;
  std::vector<Leader> leaders;  // by partition
};

struct LinkedOffsets {
  std::map<client::TopicPartition, std::int64_t> found;
  std::map<std::string, std::string> errors;  // by topic; a topic without one has all of its partitions in `found`
};

// The offsets of a topic's partitions, in their order.
[[nodiscard]] std::vector<std::int64_t> ends_of(const LinkedOffsets& offsets, const std::string& topic);

class ClusterReader {
 public:
  // `role` names the cluster in errors, and is a literal.
  ClusterReader(runtime::World& world, client::ClusterOptions options, std::string_view role)
      : world_{world}, options_{std::move(options)}, role_{role} {}

  // Starts a pass. Asks one broker, another one each time, for the topics in `names`, or for all if it is null.
  [[nodiscard]] LinkOutcome<void> read_metadata(const std::set<std::string>* names);
  // Adds what the other brokers know, so that a broker with outdated metadata cannot hide a partition or its new leader.
  void confirm_metadata(const std::set<std::string>* names);
  // Starts a pass on this node's own cluster.
  void use_image(const raft::MetadataImage& image, std::string_view listener, const std::set<std::string>& names);

  [[nodiscard]] const std::string& cluster_id() const { return cluster_id_; }
  [[nodiscard]] const std::map<NodeId, runtime::Endpoint>& brokers() const { return brokers_; }
  [[nodiscard]] const std::map<std::string, LinkedTopic, std::less<>>& topics() const { return topics_; }

  // The high watermarks, or the last stable offsets, of topics in `topics()`.
  [[nodiscard]] LinkedOffsets read_end_offsets(const std::set<std::string>& names, client::IsolationLevel isolation) {
    return read_offsets(names, client::OffsetSpec::latest(), isolation);
  }
  [[nodiscard]] LinkedOffsets read_start_offsets(const std::set<std::string>& names) {
    return read_offsets(names, client::OffsetSpec::earliest(), client::IsolationLevel::read_uncommitted);
  }
  // Whether the link may describe the cluster. Otherwise ListGroups omits the groups that it may not describe, without an
  // error.
  [[nodiscard]] LinkOutcome<bool> lists_all_groups();
  // Whether the leader of a partition in `topics()` reports the high watermark `end`, and returns no batch from `from` on.
  // A tiered topic can also respond like this while it reads from its store.
  [[nodiscard]] bool has_no_batches(const client::TopicPartition& name, std::int64_t from, std::int64_t end);
  // Whether a fetch at the log start succeeds for each partition of a topic in `topics()`.
  [[nodiscard]] bool can_read(const std::string& topic);
  // Why the leader of a partition in `topics()` does not serve the batch at `offset`. Empty if it does, or does not respond.
  [[nodiscard]] std::string read_problem(const client::TopicPartition& name, std::int64_t offset);

  // The broker that gave the metadata.
  [[nodiscard]] const runtime::Endpoint& any_broker() const { return responder_; }
  [[nodiscard]] LinkOutcome<std::shared_ptr<client::Connection>> connect(const runtime::Endpoint& endpoint);

  template <class Request>
  [[nodiscard]] LinkOutcome<typename Request::Response> call(const runtime::Endpoint& endpoint, const Request& request,
                                                             std::int16_t version_max = INT16_MAX) {
    const auto connection = connect(endpoint);
    if (!connection) return std::unexpected(connection.error());
    client::ResponseBody body;
    auto response = (*connection)->call(request, body, end_of_time, version_max);
    if (!response) return std::unexpected(note_failure(endpoint, response.error()));
    return *std::move(response);
  }

  // "the source broker at HOST:PORT: " and `what`.
  [[nodiscard]] std::string about(const runtime::Endpoint& endpoint, std::string_view what) const;

 private:
  struct Probe {
    std::int64_t high_watermark = -1;
    bool has_batch = false;
    std::string problem;  // the partition's error, or the corruption of the batch
  };
  // Fetches one batch. Nothing if the request fails, or if throttling may have emptied the response.
  [[nodiscard]] std::optional<Probe> probe(const client::TopicPartition& name, std::int64_t from);
  [[nodiscard]] LinkedOffsets read_offsets(const std::set<std::string>& names, client::OffsetSpec which,
                                           client::IsolationLevel isolation);
  [[nodiscard]] std::string note_failure(const runtime::Endpoint& endpoint, const client::Error& error);
  [[nodiscard]] LinkOutcome<protocol::MetadataResponse> ask_metadata(const runtime::Endpoint& endpoint,
                                                                     const std::set<std::string>* names);
  void merge(const protocol::MetadataResponse& response);

  runtime::World& world_;
  client::ClusterOptions options_;
  std::string_view role_;
  client::Connector connector_{world_};
  std::map<std::string, std::shared_ptr<client::Connection>> connections_;  // by address
  std::map<std::string, std::string> failures_;                             // of this pass: each costs one timeout at most
  std::size_t turn_ = 0;
  runtime::Endpoint responder_;
  std::string cluster_id_;
  std::map<NodeId, runtime::Endpoint> brokers_;
  std::map<std::string, LinkedTopic, std::less<>> topics_;
};

}  // namespace squall::broker
