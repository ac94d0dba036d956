// Topics and partitions that come. Whoever makes a topic writes its znode; here its partitions get their first leaders.
#include <algorithm>
#include <utility>

#include "broker/zookeeper/controller/controller.h"
#include "broker/zookeeper/controller/znodes.h"

namespace squall::zookeeper {

void Controller::begin(FindTopics) {
  list(topics_path, [this](std::vector<std::string> names) {
    std::vector<TopicNumber> gone;
    for (const auto& [name, number] : cluster_.topics()) {
      if (!std::ranges::binary_search(names, name)) gone.push_back(number);
    }
    for (const TopicNumber number : gone) cluster_.remove(number);
    std::erase_if(names, [this](const std::string& name) { return cluster_.find(name) != nullptr; });
    read_topics(std::move(names));
    work_.then([this] {
      create_states(cluster_.partitions_where([](PartitionRef, const Partition& partition) { return !partition.state; }));
    });
  });
}

void Controller::begin(const FindPartitions& job) {
  ask(GetDataRequest{.path = topic_path(job.topic), .watch = true},
      [this, name = job.topic](ErrorCode, ZnodeResponse& response) {
        const auto* const znode = std::get_if<GetDataResponse>(&response);
        Topic* const topic = cluster_.find(name);
        if (znode == nullptr || topic == nullptr || topic->deletion) return;
        auto found = decode_topic(znode->data.value_or(ByteBuffer{}));
        if (!found || found->id != topic->id) return;
        std::vector<PartitionRef> added;
        for (std::size_t i = topic->partitions.size(); i < found->partitions.size(); ++i) {
          topic->partitions.push_back({std::move(found->partitions[i]), std::nullopt});
          added.push_back({topic->number, PartitionIndex{static_cast<std::int32_t>(i)}});
        }
        create_states(std::move(added));
      });
}

// New partitions without an online replica stay new until there is one.
void Controller::create_states(std::vector<PartitionRef> partitions) {
  struct New {
    PartitionRef ref;
    std::string topic;
    LeaderAndIsr state;
  };
  const auto fresh = std::make_shared<std::vector<New>>();
  const auto topics = std::make_shared<std::vector<std::string>>();
  for (const PartitionRef ref : partitions) {
    auto state = first_state(cluster_, ref, cluster_.find(ref)->assignment);
    if (!state) continue;
    state->controller_epoch = term_->epoch;
    const std::string& topic = cluster_.find(ref.topic)->name;
    if (topics->empty() || topics->back() != topic) topics->push_back(topic);
    fresh->push_back({ref, topic, std::move(*state)});
  }
  if (fresh->empty()) return;

  // Each level waits for the one above it. What is there already was left by a controller that did not come to the end.
  const auto create = [](std::string path, Data data) -> MultiOperation {
    return CreateRequest{.path = std::move(path), .data = std::move(data)};
  };
  const auto ignore = [](std::size_t, ErrorCode, const MultiResult&) {};
  write(topics->size(), [=](std::size_t i) { return create(partitions_path((*topics)[i]), std::nullopt); }, ignore);
  write(
      fresh->size(),
      [=](std::size_t i) { return create(partition_path((*fresh)[i].topic, (*fresh)[i].ref.partition), std::nullopt); },
      ignore);
  const auto existing = std::make_shared<std::vector<PartitionRef>>();
  const auto created = [this, fresh, existing](std::size_t i, ErrorCode error, const MultiResult&) {
    auto& [ref, topic, state] = (*fresh)[i];
    if (error == ErrorCode::node_exists) existing->push_back(ref);
    Partition* const partition = cluster_.find(ref);
    if (error != ErrorCode::ok || partition == nullptr) return;
    partition->state = std::move(state);
    batch_.tell(ref, partition->assignment.replicas, true);
  };
  write(
      fresh->size(),
      [=](std::size_t i) {
        const auto& [ref, topic, state] = (*fresh)[i];
        return create(state_path(topic, ref.partition), encode_state(state));
      },
      created);
  work_.then([this, existing] {
    flush();
    if (!existing->empty()) hold_elections(std::move(*existing), Election::offline);
  });
}

}  // namespace squall::zookeeper
