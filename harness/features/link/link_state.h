// What the parts of a run with a link share.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "harness/features/link/destination_cluster.h"
#include "harness/features/link/mirror_watch.h"
#include "harness/model/payload.h"
#include "harness/verdict/impact/link_impact.h"

namespace squall::scenarios {

struct GroupChecks;
class ImpactMeter;
class TransactionChecks;

inline constexpr std::string_view scenario_link_name = "source";
// In the payload of every record that the harness writes for a link, in place of a workload's index.
inline constexpr std::uint16_t link_workload = probe_workload - 1;

// The counterpart of a workload's client in the destination's region. It runs from the cutover on.
struct MovedClient {
  const ClientNode* original = nullptr;
  NodeIndex node = 0;
  bool started = false;
  bool finished = false;
  std::optional<Instant> works_since{};  // its first acknowledged write, or its first assignment
  std::map<client::TopicPartition, Offset> positions{};
};

// A record that was sent to the destination.
struct DestinationWrite {
  client::TopicPartition partition;
  bool acknowledged = false;
  Offset offset = no_offset;  // as acknowledged, if the response had one
};

struct LinkRunState {
  LinkRunState(ClusterRun& source, ImpactMeter& its_meter, const GroupChecks& its_groups, TransactionChecks& its_transactions)
      : run{source.cluster},
        model{source.model},
        checks{source.checks},
        meter{its_meter},
        groups{its_groups},
        transactions{its_transactions},
        destination{run, source.supervisor} {}

  Cluster& run;
  ClusterModel& model;
  LinkChecks checks;
  ImpactMeter& meter;
  const GroupChecks& groups;
  TransactionChecks& transactions;
  DestinationCluster destination;
  MirrorWatch mirrors{run, model, checks, destination};
  std::vector<MovedClient> clients;      // complete before the workloads start
  std::vector<DestinationWrite> writes;  // by the sequence in their payload
  LinkImpact impact;
  std::map<std::string, std::int64_t> lost_by_topic;

  std::optional<Instant> created_at;
  std::optional<Instant> outage_began;  // when the source's region was lost, or else when its clients were told to stop
  bool is_switching = false;            // a pause or a resumption is in flight
  bool is_writable = false;             // an operator has requested a promotion or a failover
  bool fails_over = false;              // and that was a failover
  bool has_moved = false;               // the clients have been started at the destination
  bool writers_stop = false;
  bool readers_stop = false;
};

}  // namespace squall::scenarios
