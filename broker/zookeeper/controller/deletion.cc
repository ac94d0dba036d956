// Topics that go: no more leaders, then no more logs, then no more znodes. The mark in /admin/delete_topics goes with the
// topic, so that any controller can finish what another began, and none takes the mark for one of the next topic of that name.
#include <algorithm>
#include <array>
#include <utility>

#include "broker/zookeeper/controller/controller.h"
#include "broker/zookeeper/controller/znodes.h"

namespace squall::zookeeper {

void Controller::begin(FindDeletions) {
  // Of a topic that is newer than our copy, the mark would look like one that was left over.
  begin(FindTopics{});
  list(delete_topics_path, [this](const std::vector<std::string>& names) { begin_deletions(names); });
  work_.then([this] { resume_deletions(); });
}

void Controller::begin_deletions(const std::vector<std::string>& names) {
  std::vector<std::string> unknown;
  for (const std::string& name : names) {
    Topic* const topic = cluster_.find(name);
    if (topic == nullptr) {
      unknown.push_back(name);
    } else if (!topic->deletion) {
      topic->deletion.emplace();
      for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
        const PartitionIndex index{static_cast<std::int32_t>(i)};
        for (const NodeId replica : topic->partitions[i].assignment.replicas) {
          topic->deletion->emplace(std::pair{index, replica}, ReplicaDeletion::waiting);
        }
        batch_.publish({topic->number, index});
      }
    }
  }
  remove_children(delete_topics_path, std::move(unknown));
}

// Asks every broker that can to remove its replicas. Who cannot is asked when it is back.
void Controller::resume_deletions() {
  for (const auto& [name, number] : cluster_.topics()) {
    Topic& topic = *cluster_.find(number);
    if (!topic.deletion) continue;
    for (auto& [replica, progress] : *topic.deletion) {
      const PartitionRef ref{number, replica.first};
      if (progress != ReplicaDeletion::waiting || !cluster_.is_reachable(replica.second, ref)) continue;
      batch_.stop(ref, replica.second, true);
      progress = ReplicaDeletion::asked;
    }
  }
  flush();
  finish_deletions();
}

void Controller::begin(const ReplicasStopped& job) {
  for (const auto& result : job.response.partition_errors) {
    Topic* const topic = cluster_.find(result.topic_name);
    if (topic == nullptr || !topic->deletion) continue;
    const auto replica = topic->deletion->find({PartitionIndex{result.partition_index}, job.broker});
    if (replica == topic->deletion->end() || replica->second != ReplicaDeletion::asked) continue;
    const bool removed = job.response.error_code == 0 && result.error_code == 0;
    replica->second = removed ? ReplicaDeletion::finished : ReplicaDeletion::waiting;
  }
  finish_deletions();
}

void Controller::fail_deletions(NodeId broker) {
  for (const auto& [name, number] : cluster_.topics()) {
    Topic& topic = *cluster_.find(number);
    if (!topic.deletion) continue;
    for (auto& [replica, progress] : *topic.deletion) {
      if (replica.second == broker && progress == ReplicaDeletion::asked) progress = ReplicaDeletion::waiting;
    }
  }
}

void Controller::finish_deletions() {
  const auto finished = [](const auto& replica) { return replica.second == ReplicaDeletion::finished; };
  for (const auto& [name, number] : cluster_.topics()) {
    const Topic& topic = *cluster_.find(number);
    if (!topic.deletion || !std::ranges::all_of(*topic.deletion, finished)) continue;
    remove_topic(number);
    work_.then([this, gone = number] { cluster_.remove(gone); });
  }
}

// First what stands below the topic, then the topic, its mark and its configuration at once. Again if somebody has changed one
// of them meanwhile. If it was done already, and the answer lost, a new topic may stand there by now: that one has another id.
void Controller::remove_topic(TopicNumber number) {
  const std::string& name = cluster_.find(number)->name;
  remove_tree(partitions_path(name));
  const std::array paths{topic_path(name), child_path(delete_topics_path, name), child_path(topic_configs_path, name)};
  const auto removals = std::make_shared<std::vector<MultiOperation>>();
  const auto is_there = std::make_shared<bool>(false);
  const auto look = [paths](std::size_t i) -> ZnodeRequest { return GetDataRequest{.path = paths[i]}; };
  const auto found = [this, number, paths, removals, is_there](std::size_t i, ErrorCode, ZnodeResponse& response) {
    const auto* const znode = std::get_if<GetDataResponse>(&response);
    if (znode == nullptr) return;
    removals->emplace_back(DeleteRequest{.path = paths[i]});
    if (i > 0) return;
    const auto topic = decode_topic(znode->data.value_or(ByteBuffer{}));
    *is_there = topic && topic->id == cluster_.find(number)->id;
  };
  work_.ask({.count = paths.size(), .request = look, .answer = found});
  work_.then([this, number, removals, is_there] {
    if (!*is_there) return;
    write_together(std::move(*removals), [this, number](ErrorCode error) {
      if (error == ErrorCode::no_node || error == ErrorCode::not_empty) remove_topic(number);
    });
  });
}

void Controller::remove_children(std::string_view parent, std::vector<std::string> names) {
  const std::size_t count = names.size();
  const auto remove = [parent, names = std::move(names)](std::size_t i) -> MultiOperation {
    return DeleteRequest{.path = child_path(parent, names[i])};
  };
  write(count, remove, [](std::size_t, ErrorCode, const MultiResult&) {});
}

// Lists level by level, then removes from below. Again if something has come in between.
void Controller::remove_tree(std::string root) {
  const auto paths = std::make_shared<std::vector<std::string>>(1, std::move(root));
  find_below(paths, 0);
  work_.then([this, paths] {
    const auto remove = [paths](std::size_t i) -> MultiOperation {
      return DeleteRequest{.path = (*paths)[paths->size() - 1 - i]};
    };
    const auto removed = [this, paths](std::size_t i, ErrorCode error, const MultiResult&) {
      if (error == ErrorCode::not_empty && i + 1 == paths->size()) remove_tree(paths->front());
    };
    write(paths->size(), remove, removed);
  });
}

void Controller::find_below(const std::shared_ptr<std::vector<std::string>>& paths, std::size_t from) {
  const std::size_t count = paths->size() - from;
  if (count == 0) return;
  const auto list_one = [paths, from](std::size_t i) -> ZnodeRequest { return GetChildrenRequest{.path = (*paths)[from + i]}; };
  const auto listed = [paths, from](std::size_t i, ErrorCode, ZnodeResponse& response) {
    auto* const children = std::get_if<GetChildrenResponse>(&response);
    if (children == nullptr) return;
    std::ranges::sort(children->children);
    const std::string parent = (*paths)[from + i];
    for (const std::string& name : children->children) paths->push_back(child_path(parent, name));
  };
  work_.ask({.count = count, .request = list_one, .answer = listed});
  work_.then([this, paths, next = from + count] { find_below(paths, next); });
}

}  // namespace squall::zookeeper
