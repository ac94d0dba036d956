#include "sim/features/groups/stray_requests.h"

#include <utility>

#include "core/protocol/messages/consumer_group_describe.h"
#include "core/protocol/messages/consumer_group_heartbeat.h"
#include "core/protocol/messages/delete_groups.h"
#include "core/protocol/messages/describe_groups.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/heartbeat.h"
#include "core/protocol/messages/leave_group.h"
#include "core/protocol/messages/offset_delete.h"
#include "core/protocol/messages/offset_fetch.h"
#include "core/protocol/messages/sync_group.h"

namespace squall::scenarios {
namespace {

class StrayRequests {
 public:
  client::Connection& connection;
  const StraySender& sender;
  Random& random;
  Instant deadline;

  void send_any() {
    const bool has_ended = sender.ended.generation >= 0 && (sender.current.generation < 0 || random.chance(1, 2));
    if ((!has_ended && sender.current.generation < 0) || random.chance(1, 2)) return send_as_administrator();
    client::Membership as = has_ended ? sender.ended : sender.current;
    if (sender.uses_consumer_protocol) return send_as_consumer_member(as, has_ended);
    send_as_classic_member(as, has_ended);
  }

 private:
  template <class Request>
  void send(const Request& request) {
    static_cast<void>(connection.call(request, deadline));
  }

  void send_as_administrator() {
    // Deletions are rare: they succeed while the group is empty, and the checks on client history then skip the group.
    const std::uint64_t choice = random.below(12);
    if (choice == 0) {
      protocol::DeleteGroupsRequest request;
      request.groups_names = {sender.group};
      send(request);
    } else if (choice <= 2) {
      protocol::OffsetDeleteRequest request;
      request.group_id = sender.group;
      request.topics.push_back({sender.topic, {{0}}});
      send(request);
    } else if (choice <= 5) {
      protocol::DescribeGroupsRequest request;
      request.groups = {sender.group};
      send(request);
    } else if (choice <= 9) {
      protocol::ConsumerGroupDescribeRequest request;
      request.group_ids = {sender.group};
      send(request);
    } else {
      fetch_all_offsets(nullptr);
    }
  }

  void fetch_all_offsets(const client::Membership* as) {
    protocol::OffsetFetchRequest request;
    auto& group = request.groups.emplace_back();
    group.group_id = sender.group;
    group.topics = std::nullopt;
    if (as != nullptr) {
      group.member_id = as->member_id;
      group.member_epoch = as->generation;
    }
    send(request);
  }

  void send_as_classic_member(const client::Membership& as, bool has_ended) {
    const std::uint64_t choice = random.below(has_ended ? 3 : 2);
    if (choice == 0) {
      protocol::HeartbeatRequest request;
      request.group_id = sender.group;
      request.member_id = as.member_id;
      request.group_instance_id = sender.instance_id;
      request.generation_id = as.generation + static_cast<std::int32_t>(random.between(-1, 1));
      send(request);
    } else if (choice == 1) {
      // An earlier generation, because the leader of the current one would assign nothing with this.
      protocol::SyncGroupRequest request;
      request.group_id = sender.group;
      request.member_id = as.member_id;
      request.group_instance_id = sender.instance_id;
      request.generation_id = as.generation - 1;
      send(request);
    } else {
      protocol::LeaveGroupRequest request;
      request.group_id = sender.group;
      request.members.push_back({as.member_id, sender.instance_id, std::nullopt});
      send(request);
    }
  }

  void send_as_consumer_member(client::Membership as, bool has_ended) {
    as.generation =
        std::max(1, as.generation + static_cast<std::int32_t>(random.between(has_ended ? -1 : -2, has_ended ? 0 : 1)));
    if (random.chance(1, 4)) return fetch_all_offsets(&as);
    protocol::ConsumerGroupHeartbeatRequest request;
    request.group_id = sender.group;
    request.member_id = as.member_id;
    request.member_epoch = has_ended && random.chance(1, 4) ? -1 : as.generation;
    request.instance_id = sender.instance_id;
    // A live member must not report that it has released its partitions.
    if (has_ended) request.topic_partitions.emplace();
    send(request);
  }
};

}  // namespace

void send_stray_request(runtime::World& world, client::ClusterOptions options, const StraySender& sender, Random& random,
                        Instant deadline) {
  client::Cluster cluster{world, std::move(options)};
  const auto any = cluster.any_connection(deadline);
  if (!any) return;
  protocol::FindCoordinatorRequest lookup;
  lookup.coordinator_keys.push_back(sender.group);
  const auto found = (*any)->call(lookup, deadline);
  if (!found || found->coordinators.size() != 1 || found->coordinators.front().error_code != 0) return;
  const auto& coordinator = found->coordinators.front();
  const runtime::Endpoint endpoint{.host = coordinator.host, .port = static_cast<std::uint16_t>(coordinator.port)};
  const auto connection = client::Connection::open(world, endpoint, cluster.options().connection, deadline);
  if (!connection) return;
  StrayRequests{**connection, sender, random, deadline}.send_any();
  (*connection)->close();
}

}  // namespace squall::scenarios
