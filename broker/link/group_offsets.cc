#include "broker/link/group_offsets.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "broker/config/config_keys.h"
#include "core/base/quote.h"
#include "core/base/reached.h"
#include "core/protocol/messages/find_coordinator.h"
#include "core/protocol/messages/list_groups.h"
#include "core/protocol/messages/offset_commit.h"
#include "core/protocol/messages/offset_fetch.h"

namespace squall::broker {
namespace link_groups {
namespace {

using protocol::ErrorCode;

// Later versions name topics by id.
constexpr std::int16_t last_version_with_names = 9;

struct Committed {
  std::int64_t offset = 0;
  std::string metadata;
  bool operator==(const Committed&) const = default;
};
using Offsets = std::map<client::TopicPartition, Committed>;

struct Groups {
  std::map<std::string, Offsets> offsets;
  std::optional<std::string> error;  // the first one

  void fail(std::string reason) {
    if (!error) error = std::move(reason);
  }
};

std::string group_error(const std::string& group, std::int16_t wire_code) {
  const ErrorCode code = protocol::error_from_wire(wire_code);
  const bool is_denied = code == ErrorCode::group_authorization_failed || code == ErrorCode::topic_authorization_failed;
  return fmt::format("offsets of group '{}': {}{}", quote(group), to_string(code),
                     is_denied ? "; grant the permission, or add the group to groups.exclude.pattern" : "");
}

// `described` is a group of an OffsetFetch response, or a whole response before version 8.
template <class Described>
std::optional<std::string> take(const GroupSync& sync, const std::string& group, const Described& described, Groups& groups) {
  if (described.error_code == protocol::to_wire(ErrorCode::group_id_not_found)) return std::nullopt;
  if (described.error_code != 0) return group_error(group, described.error_code);
  std::optional<std::string> error;
  for (const auto& topic : described.topics) {
    for (const auto& partition : topic.partitions) {
      const client::TopicPartition name{.topic = topic.name, .partition = PartitionIndex{partition.partition_index}};
      if (!sync.mirrored.contains(name)) continue;
      if (partition.error_code != 0) {
        error = group_error(group, partition.error_code);
      } else if (partition.committed_offset >= 0) {
        groups.offsets[group][name] = {.offset = partition.committed_offset, .metadata = partition.metadata.value_or("")};
      }
    }
  }
  return error;
}

void fetch(const GroupSync& sync, ClusterReader& cluster, const runtime::Endpoint& broker,
           const std::vector<std::string>& names, Groups& groups) {
  constexpr std::int16_t first_with_require_stable = 7;
  constexpr std::int16_t first_with_batches = 8;
  const auto connection = cluster.connect(broker);
  if (!connection) return groups.fail(connection.error());
  const std::int16_t version = (*connection)->versions().choose<protocol::OffsetFetchRequest>().value_or(0);
  const auto note = [&](const std::optional<std::string>& error) {
    if (error) groups.fail(cluster.about(broker, *error));
  };
  protocol::OffsetFetchRequest request;
  request.require_stable = sync.require_stable && version >= first_with_require_stable;
  if (version >= first_with_batches) {
    for (const std::string& name : names) {
      auto& group = request.groups.emplace_back();
      group.group_id = name;
      group.topics.reset();
    }
    const auto response = cluster.call(broker, request, last_version_with_names);
    if (!response) return groups.fail(response.error());
    for (const auto& group : response->groups) note(take(sync, group.group_id, group, groups));
    return;
  }
  request.topics.reset();
  for (const std::string& name : names) {
    request.group_id = name;
    const auto response = cluster.call(broker, request);
    if (!response) return groups.fail(response.error());
    note(take(sync, name, *response, groups));
  }
}

// A broker lists the groups that it coordinates.
template <class Selects>
Groups read(const GroupSync& sync, ClusterReader& cluster, const Selects& selects) {
  Groups groups;
  for (const auto& [id, broker] : cluster.brokers()) {
    const auto listed = cluster.call(broker, protocol::ListGroupsRequest{});
    if (!listed) {
      groups.fail(listed.error());
      continue;
    }
    if (listed->error_code != 0) {
      groups.fail(
          cluster.about(broker, fmt::format("ListGroups: {}", to_string(protocol::error_from_wire(listed->error_code)))));
    }
    std::vector<std::string> names;
    for (const auto& group : listed->groups) {
      if (lower_case(group.group_type) != "share" && selects(group.group_id)) names.push_back(group.group_id);
    }
    if (!names.empty()) fetch(sync, cluster, broker, names, groups);
  }
  return groups;
}

LinkOutcome<runtime::Endpoint> find_coordinator(ClusterReader& cluster, const std::string& group) {
  constexpr std::int16_t last_with_one_key = 3;
  protocol::FindCoordinatorRequest request;
  request.key = group;
  std::string error = "no broker is active";
  for (const auto& [id, broker] : cluster.brokers()) {
    const auto found = cluster.call(broker, request, last_with_one_key);
    if (found && found->error_code == 0) {
      return runtime::Endpoint{.host = found->host, .port = static_cast<std::uint16_t>(found->port)};
    }
    if (found) return std::unexpected(cluster.about(broker, group_error(group, found->error_code)));
    error = found.error();
  }
  return std::unexpected(error);
}

// The commit has no generation, so the coordinator rejects it if the group has members. It has no leader epoch either: a
// consumer ignores metadata with an epoch below its committed one, and the source's may be ahead of the mirror's.
LinkOutcome<void> commit(const GroupSync& sync, const std::string& group, const Offsets& offsets, const Offsets& stored) {
  const auto coordinator = find_coordinator(sync.destination, group);
  if (!coordinator) return std::unexpected(coordinator.error());
  if (const auto connected = sync.destination.connect(*coordinator); !connected) return std::unexpected(connected.error());
  protocol::OffsetCommitRequest request;
  request.group_id = group;
  for (const auto& [name, committed] : offsets) {
    if (request.topics.empty() || request.topics.back().name != name.topic) request.topics.emplace_back().name = name.topic;
    request.topics.back().partitions.push_back({.partition_index = name.partition.value(),
                                                .committed_offset = committed.offset,
                                                .committed_leader_epoch = -1,
                                                .committed_metadata = committed.metadata});
  }
  std::erase_if(request.topics, [&](const auto& topic) { return !sync.is_mirrored(topic.name); });
  if (request.topics.empty()) return {};
  const auto response = sync.destination.call(*coordinator, request, last_version_with_names);
  if (!response) return std::unexpected(response.error());
  for (const auto& topic : response->topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code == protocol::to_wire(ErrorCode::unknown_member_id)) {
        reached<"link: a group is active on the destination">();
        // A group that has moved to the mirror may be ahead of the source, and needs no copy.
        const client::TopicPartition name{.topic = topic.name, .partition = PartitionIndex{partition.partition_index}};
        const auto own = stored.find(name);
        if (own == stored.end() || (offsets.contains(name) && own->second.offset < offsets.at(name).offset)) {
          sync.on_blocked(topic.name, group);
        }
      } else if (partition.error_code != 0) {
        return std::unexpected(sync.destination.about(*coordinator, group_error(group, partition.error_code)));
      }
    }
  }
  return {};
}

}  // namespace
}  // namespace link_groups

LinkOutcome<void> copy_group_offsets(const GroupSync& sync) {
  if (sync.mirrored.empty() || (sync.groups.names().empty() && !sync.groups.has_pattern())) return {};
  std::set<std::string> unlisted{sync.groups.names().begin(), sync.groups.names().end()};
  auto wanted = link_groups::read(sync, sync.source, [&](const std::string& group) {
    unlisted.erase(group);
    return sync.groups.selects(group);
  });
  // ListGroups silently omits a group that the link may not describe. Asking for it by name gives the error.
  for (const std::string& group : unlisted) {
    if (!sync.groups.selects(group)) continue;
    if (const auto coordinator = link_groups::find_coordinator(sync.source, group)) {
      link_groups::fetch(sync, sync.source, *coordinator, {group}, wanted);
    } else {
      wanted.fail(coordinator.error());
    }
  }
  link_groups::Groups present;  // an offset that cannot be read is committed again
  if (!wanted.offsets.empty()) {
    present =
        link_groups::read(sync, sync.destination, [&](const std::string& group) { return wanted.offsets.contains(group); });
  }
  for (const auto& [group, offsets] : wanted.offsets) {
    const link_groups::Offsets& stored = present.offsets[group];
    link_groups::Offsets changed;
    for (auto [name, committed] : offsets) {
      if (const std::int64_t end = sync.mirrored.at(name); committed.offset > end) {
        reached<"link: a group offset is clamped to the mirror's end">();
        committed.offset = end;
      }
      // A drain commits unchanged offsets too, which restarts their retention: no later pass would restore an expired one.
      if (const auto now = stored.find(name); sync.require_stable || now == stored.end() || now->second != committed)
        changed.emplace(name, committed);
    }
    if (changed.empty()) continue;
    if (auto done = link_groups::commit(sync, group, changed, stored); !done) wanted.fail(std::move(done.error()));
  }
  if (wanted.error) return std::unexpected(*wanted.error);
  return {};
}

}  // namespace squall::broker
