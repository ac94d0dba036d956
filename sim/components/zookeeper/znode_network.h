// Controllers, migration cores and brokers' metadata images around one znode tree. The seed orders their messages.
#pragma once

#include <deque>

#include "broker/zk_mode/metadata_updates.h"
#include "broker/zk_mode/migration/migration.h"
#include "broker/zookeeper/controller/controller.h"
#include "sim/components/framework/component.h"
#include "sim/components/zookeeper/znode_tree.h"

namespace squall::components::zookeeper_search {

namespace zk = zookeeper;

// A broker has a controller, and a KRaft controller has a migration core.
struct Process {
  NodeId id{};
  std::unique_ptr<zk::Controller> controller{};
  std::unique_ptr<broker::Migration> migration{};
  zk::SessionId session = zk::no_session;
  std::deque<zk::ZnodeAsk> requests{};
  std::deque<std::variant<zk::ZnodeAnswered, zk::WatchFired>> inbox{};
  std::map<std::pair<NodeId, zk::Zxid>, std::deque<zk::ControlRequest>> channels{};
  std::shared_ptr<const raft::MetadataImage> image = std::make_shared<const raft::MetadataImage>();
  Uuid incarnation{};
  zk::Zxid epoch{};
  std::int32_t controller_epoch = 0;
  std::set<raft::PartitionKey> failed{};
  std::map<raft::PartitionKey, LeaderEpoch> led_before_restart{};
  bool is_stopping = false;
  bool missed_requests = false;

  [[nodiscard]] bool is_live() const { return session != zk::no_session; }
};

class Network {
 public:
  explicit Network(ComponentRun& run) : run_{run} {
    tree.on_watch = [this](zk::SessionId session, const zk::WatchFired& event) {
      std::ranges::find(processes, session, &Process::session)->inbox.emplace_back(event);
    };
    for (const std::string_view path : zk::persistent_paths()) tree.create(std::string{path}, std::nullopt);
  }

  template <class Event>
  void step(Process& process, const Event& event) {
    if constexpr (requires { process.controller->step(now, event); }) {
      if (process.controller) {
        for (zk::Answer& answer : send(process, process.controller->step(now, event)).answers)
          answers.push_back(std::move(answer));
      }
    }
    if constexpr (requires { process.migration->step(now, event); }) {
      if (!process.migration) return;
      if (auto copy = send(process, process.migration->step(now, event)).copy) on_copy(process, *std::move(copy));
    }
  }

  // The process does not notice it, and still sends to brokers.
  void expire(Process& process) {
    if (process.is_live()) tree.expire(std::exchange(process.session, zk::no_session));
  }

  void open_session(Process& process) {
    expire(process);
    step(process, zk::SessionExpired{});
    process.requests.clear();
    process.inbox.clear();
    process.channels.clear();
    process.session = ++last_session_;
    step(process, zk::SessionEstablished{process.session, WallTime{}});
  }

  // Some of the requests in flight are applied.
  void lose_connection(Process& process) {
    for (auto count = random.below(process.requests.size() + 2); count > 0; --count) serve(process);
    for (const zk::ZnodeAsk& ask : std::exchange(process.requests, {}))
      process.inbox.emplace_back(zk::ZnodeAnswered{ask.tag, {}, {}});
    for (auto& event : process.inbox) {
      if (auto* answer = std::get_if<zk::ZnodeAnswered>(&event)) *answer = {answer->tag, zk::ErrorCode::connection_loss, {}};
    }
  }

  // Delivers some messages. False if none was in flight.
  bool advance() {
    bool is_busy = false;
    const auto is_due = [&](bool is_pending) {
      is_busy = is_busy || is_pending;
      return is_pending && random.chance(2, 3);
    };
    for (Process& process : processes) {
      if (is_due(!process.inbox.empty())) {
        std::visit([&](const auto& event) { step(process, event); }, process.inbox.front());
        process.inbox.pop_front();
      }
      if (is_due(process.is_live() && !process.requests.empty())) serve(process);
      for (Process& receiver : processes) {
        const auto channel = process.channels.find({receiver.id, receiver.epoch});
        if (!is_due(channel != process.channels.end() && !channel->second.empty() && receiver.is_live())) continue;
        const zk::ControlRequest request = channel->second.front();
        const auto response = std::visit([&](const auto& body) { return handle(receiver, body); }, *request.body);
        if (random.chance(1, 20)) continue;  // the response is lost
        channel->second.pop_front();
        step(process, zk::BrokerAnswered{request.tag, response});
      }
    }
    return is_busy;
  }

 private:
  template <class Effects>
  static Effects send(Process& process, Effects effects) {
    for (zk::ZnodeAsk& ask : effects.znodes) process.requests.push_back(std::move(ask));
    for (const zk::BrokerGone& gone : effects.gone) process.channels.erase({gone.broker, gone.broker_epoch});
    for (const zk::ControlRequest& one : effects.controls) process.channels[{one.broker, one.broker_epoch}].push_back(one);
    return effects;
  }

  void serve(Process& process) {
    if (!process.is_live() || process.requests.empty()) return;
    auto [error, response] = tree.apply(process.session, process.requests.front().request);
    process.inbox.emplace_back(zk::ZnodeAnswered{process.requests.front().tag, error, std::move(response)});
    process.requests.pop_front();
  }

  template <class Request>
  zk::ControlResponse handle(Process& to, const Request& request) {
    typename Request::Response response;
    if (request.controller_epoch < to.controller_epoch || !run_.expect(broker::is_sound(*to.image, request), "control-request",
                                                                       "broker {} rejects a request as invalid", to.id)) {
      response.error_code = to_wire(protocol::ErrorCode::stale_controller_epoch);
      return response;
    }
    to.controller_epoch = request.controller_epoch;
    raft::Records records;
    if constexpr (!std::is_same_v<Request, protocol::StopReplicaRequest>)
      records = broker::records_of(*to.image, request, to.id);
    for (const auto& topic : request.topic_states) {
      for (const auto& state : topic.partition_states) {
        if constexpr (std::is_same_v<Request, protocol::StopReplicaRequest>) {
          response.partition_errors.push_back({topic.topic_name, state.partition_index, 0});
          const auto known = to.image->find(topic.topic_name);
          if (known && state.delete_partition && state.leader_epoch == zk::epoch_during_delete.value())
            to.image = broker::updated(*to.image, {protocol::RemoveTopicRecord{known->id}}).image;
        } else if constexpr (std::is_same_v<Request, protocol::LeaderAndIsrRequest>) {
          const raft::PartitionKey key{topic.topic_id, state.partition_index};
          const auto error = to.failed.contains(key) ? protocol::ErrorCode::kafka_storage_error : protocol::ErrorCode::none;
          response.topics.push_back({topic.topic_id, {{{}, key.partition, to_wire(error)}}});
          run_.expect(!to.led_before_restart.contains(key) || to.led_before_restart[key].value() != state.leader_epoch,
                      "restart", "broker {} leads {}-{} in the epoch from before its restart", to.id, topic.topic_name,
                      key.partition);
        }
      }
    }
    if (!records.empty()) to.image = broker::updated(*to.image, records).image;
    return response;
  }

  zk::SessionId last_session_{1};

 protected:
  ComponentRun& run_;
  zk::testing::ZnodeTree tree;
  std::deque<Process> processes;
  std::vector<zk::Answer> answers;
  std::function<void(Process&, raft::Records)> on_copy;
  Random random{run_.seed()};
  Instant now{};
};

}  // namespace squall::components::zookeeper_search
