// Requests that servers must handle, but that well-behaved clients and brokers send rarely or never. Admin workloads send them.
#pragma once

#include <cstdint>
#include <string>

#include "core/base/random.h"
#include "core/client/cluster.h"
#include "core/client/consumer.h"
#include "sim/engine/cluster.h"
#include "sim/features/api/history/service_checks.h"
#include "sim/model/quiet_periods.h"

namespace squall::scenarios {

// Each call may wait, for a few request timeouts at most, and returns whether it got its responses.
// A response that accepts an invalid request fails `responses_valid`.
class RareRequests {
 public:
  RareRequests(const Cluster& cluster, const QuietPeriods& quiet, CheckList& checks, client::Cluster& client, Random& random,
               Duration timeout)
      : cluster_{cluster},
        quiet_{quiet},
        responses_{checks, responses_valid_check},
        client_{client},
        random_{random},
        timeout_{timeout} {}

  // Opens a fetch session, and then repeats or skips an epoch of it (KIP-227).
  [[nodiscard]] bool fetch_out_of_order(const client::TopicPartition& partition);
  // Sends the KRaft controller a broker's request in the name of the partition's leader, with one wrong epoch.
  [[nodiscard]] bool send_wrong_epoch(const client::TopicPartition& partition);
  // Asks a random replica to move to a random log directory of its broker, which may cancel an earlier move (KIP-113).
  [[nodiscard]] bool move_replica(const client::TopicPartition& partition);
  // Joins a classic group as its only member, assigns itself up to 16 KiB, and leaves.
  [[nodiscard]] bool sync_large_assignment(const std::string& group);

 private:
  [[nodiscard]] Instant deadline() const { return client_.world().now() + timeout_; }
  [[nodiscard]] client::Result<std::shared_ptr<client::Connection>> connect(const runtime::Endpoint& endpoint) const;

  const Cluster& cluster_;
  const QuietPeriods& quiet_;
  Check responses_;
  client::Cluster& client_;
  Random& random_;
  Duration timeout_;
  std::int32_t fetches_out_of_order_ = 0;
};

// A consumer that stays assigned to the first partition of a topic while that is deleted and created again.
class TopicUser {
 public:
  TopicUser(runtime::World& world, const client::ClusterOptions& options, std::string topic, Duration timeout);

  // May wait, for a few timeouts. Writes one record, and polls once.
  void write_and_read();

 private:
  runtime::World& world_;
  client::TopicPartition partition_;
  Duration timeout_;
  client::Consumer consumer_;
};

}  // namespace squall::scenarios
