// Correct producers run transactions on two brokers. They may get only retriable errors, and after a heal the logs and the
// group offsets must have exactly what they committed.
#include "sim/components/coordinators/coordinators_component.h"

#include <fmt/ranges.h>

#include <array>
#include <deque>

#include "broker/node/transaction_version.h"
#include "core/protocol/api.h"
#include "core/protocol/internal_topics.h"
#include "core/protocol/messages/add_offsets_to_txn.h"
#include "core/protocol/messages/end_txn.h"
#include "core/protocol/messages/init_producer_id.h"
#include "core/protocol/messages/produce.h"
#include "core/protocol/messages/txn_offset_commit.h"
#include "core/runtime/deadline.h"
#include "sim/components/coordinators/coordinator_broker.h"
#include "sim/components/node/simulated_node.h"

namespace squall::components {
namespace coordinators_search {
namespace {

using namespace std::chrono_literals;
using Error = protocol::ErrorCode;

constexpr NodeId follower{2};
constexpr std::array leader_errors{
    Error::not_leader_or_follower, Error::not_enough_replicas, Error::not_enough_replicas_after_append,
    Error::request_timed_out,      Error::kafka_storage_error, Error::unknown_topic_or_partition};
constexpr std::array coordinator_errors{Error::not_coordinator, Error::coordinator_not_available,
                                        Error::coordinator_load_in_progress};

// A topic with one partition.
struct Topic {
  std::string name;
  NodeId home;
  Uuid id{};  // zero while it is deleted
  raft::PartitionImage state{};
  bool is_stalled = false;
  Offset checked{0};
  std::multiset<std::int64_t> committed{};  // the transactions after `checked`; a record's timestamp is their number
};

struct Producer {
  std::string name;  // also of its group
  bool is_busy = false;
  std::int64_t id = -1;
  std::int16_t epoch = -1;
  std::map<Uuid, std::int32_t> sequences{};
  std::int64_t offset = -1;
  bool is_old = false;  // it uses the protocol before transaction version 2
  int versions_back = 0;
};

// The error of a response about one partition.
template <class Response>
std::int16_t error_of(const Response& response) {
  if constexpr (requires { response.responses; }) {
    return response.responses.at(0).partition_responses.at(0).error_code;
  } else if constexpr (requires { response.results_by_topic_v3_and_below; }) {
    return response.results_by_topic_v3_and_below.at(0).results_by_partition.at(0).partition_error_code;
  } else if constexpr (requires { response.topics; }) {
    if constexpr (requires { response.groups; }) {
      if (!response.groups.empty()) return error_of(response.groups[0]);
    }
    if constexpr (requires { response.error_code; }) {
      if (response.error_code != 0) return response.error_code;
    }
    return response.topics.at(0).partitions.at(0).error_code;
  } else {
    return response.error_code;
  }
}

bool is_retriable(std::int16_t api, int version, Error error) {
  if (api == protocol::ProduceRequest::api_key)
    return std::ranges::count(leader_errors, error) > 0 || (version >= 12 && error == Error::concurrent_transactions);
  if (api == protocol::TxnOffsetCommitRequest::api_key && version < 2 && error == Error::coordinator_load_in_progress)
    return false;
  if (error == Error::unknown_topic_or_partition) return api == protocol::AddPartitionsToTxnRequest::api_key;
  return std::ranges::count(coordinator_errors, error) > 0 || error == Error::concurrent_transactions ||
         error == Error::unstable_offset_commit;
}

class Driver : public std::enable_shared_from_this<Driver> {
 public:
  Driver(ComponentRun& run, runtime::World& world, sim::Node& node) : run_{run}, world_{world}, node_{node} {}

  void start() {
    for (const std::int32_t id : {0, 1, 2}) {
      raft::BrokerImage& registration = image_.brokers.change(NodeId{id});
      registration.id = NodeId{id};
      registration.fenced = false;
      if (registration.id == follower) break;
      registration.endpoints = {{"PLAINTEXT", node_.host(), static_cast<std::uint16_t>(9092 + id)}};
      auto parsed = broker::broker_config_from(
          {{"node.id", std::to_string(id)},
           {"listeners", fmt::format("PLAINTEXT://{}:{}", node_.host(), 9092 + id)},
           {"min.insync.replicas", "2"},
           {"squall.transaction.initial.epoch", run_.settings().flag("near_last_epoch") ? "32763" : "0"}});
      Broker& added = brokers_.emplace_back(world_, parsed.value().config);
      added.apis.intercept([this](auto& context, const auto& handler) { return serve(context, handler); });
      added.start(shared_from_this());
    }
    image_.features.set(std::string{raft::transaction_version_feature}, run_.settings().flag("version_1") ? 1 : 2);
    channel_.emplace(world_, brokers_[0].config, brokers_[0], "client", 8);
    for (Topic& topic : topics_) heal(topic);
  }

  void apply(const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "transaction") return begin(producers_.at(operation.index("producer", producers_.size())), operation);
    if (name == "settle") return settle();
    if (name == "delete_input") return delete_input(operation);
    if (name == "stale_input") return load_with_stale_input(operation);
    if (name == "run") {
      retry_.wake_all();
      for (std::int64_t left = operation.number("rounds"); left > 0; --left) replicate(operation.number("us") * 1us);
    } else if (name == "disturb_request") {
      disturbances_[operation.flag("verification") ? 1 : 0] = &operation;
    } else if (name == "repeat_markers") {
      if (sent_markers_.empty()) return run_.result("skipped");
      spawn([this, request = sent_markers_.rbegin()[operation.number("back") % std::ssize(sent_markers_)]] {
        ++repeats_in_flight_;
        (void)brokers_[1].markers.write(request);
        --repeats_in_flight_;
        guards_invalidated_ = world_.now();
      });
    } else if (name == "delete_output") {
      remove(topics_[3]);
    } else if (Topic& topic = topics_.at(operation.index("topic", topics_.size())); !topic.id.is_zero()) {
      disturb(topic, operation.word("how"));
      for (std::int64_t left = operation.number("rounds"); left > 0; --left) replicate(300us);
      if (!operation.flag("lasts")) heal(topic);
    }
    run_.result("done");
  }

  void settle() {
    for (Topic& topic : topics_) {
      if (!topic.id.is_zero()) heal(topic);
    }
    const Instant deadline = world_.now() + 3s;
    for (Duration pause = 200us; !is_settled() && !run_.mismatch(); pause = std::min<Duration>(pause * 5 / 4, 20ms)) {
      run_.expect(world_.now() < deadline, "no_progress", "a transaction has not ended 3 s after the heal");
      retry_.wake_all();
      replicate(pause);
    }
    for (Topic& topic : topics_) {
      if (topic.id.is_zero()) heal(topic);
      if (&topic != &input_ && !run_.mismatch()) check_log(topic);
    }
    run_.result("settled after {} transactions", transactions_);
  }

 private:
  // ---- the controller and the follower ----

  Broker& home_of(const Topic& topic) { return brokers_.at(static_cast<std::size_t>(topic.home.value())); }
  broker::Partition& replica(const Topic& topic) { return *home_of(topic).partitions.table().find(topic.name, 0); }

  void publish(Topic& topic) {
    if (const auto before = image_.find(topic.name)) image_.topics_by_id.erase(before->id);
    image_.topics.erase(topic.name);
    ++topic.state.partition_epoch;
    if (!topic.id.is_zero()) {
      const auto next = std::make_shared<raft::TopicImage>(raft::TopicImage{topic.name, topic.id, {}});
      next->partitions.push_back(topic.state);
      image_.topics.set(topic.name, next);
      image_.topics_by_id.set(topic.id, next);
    }
    const auto image = std::make_shared<const raft::MetadataImage>(image_);
    const bool is_snapshot = images_++ == 0 || (&topic == &input_ && run_.settings().flag("snapshots"));
    for (Broker& each : brokers_) {
      each.apply(image, is_snapshot ? broker::ImageChange{{}, true, true} : broker::ImageChange{{topic.name}});
      if (topic.state.leader == each.config.node_id) check_listed(each, topic);
    }
  }

  void elect(Topic& topic, NodeId leader) {
    topic.state.leader = leader;
    ++topic.state.leader_epoch;
    publish(topic);
  }

  void remove(Topic& topic) {
    topic.id = {};
    publish(topic);
  }

  void heal(Topic& topic) {
    if (topic.id.is_zero()) topic = {topic.name, topic.home, {7, images_}};
    topic.is_stalled = false;
    const bool has_shrunk = topic.state.in_sync_replicas.size() < 2;
    topic.state.replicas = topic.state.in_sync_replicas = {topic.home, follower};
    if (topic.state.leader != topic.home) return elect(topic, topic.home);
    if (has_shrunk) publish(topic);
  }

  void disturb(Topic& topic, std::string_view how) {
    if (how == "stall" || how == "shrink_isr") topic.is_stalled = true;
    if (how == "stall" || topic.state.leader != topic.home) return;
    if (how == "new_epoch") return elect(topic, topic.home);
    if (how == "shrink_isr") {
      topic.state.in_sync_replicas = {topic.home};
      return publish(topic);
    }
    topic.state.in_sync_replicas = topic.state.replicas;
    elect(topic, how == "no_leader" ? no_node : follower);
    broker::Partition& partition = replica(topic);
    if (how != "truncate" || partition.high_watermark() == partition.log().log_end_offset()) return;
    run_.expect(partition.log().truncate_to(partition.high_watermark()).has_value(), "storage", "cannot truncate {}",
                topic.name);
    guards_invalidated_ = world_.now();
    run_.result("truncated");
  }

  void replicate(Duration pause) {
    for (const Topic& topic : topics_) {
      if (&topic == &input_ || topic.id.is_zero() || topic.is_stalled || topic.state.leader != topic.home) continue;
      broker::Partition& partition = replica(topic);
      if (const Offset end = partition.log().log_end_offset(); end > partition.high_watermark())
        (void)partition.replica_fetched(partition.leader_epoch(), follower, {.fetch_offset = end, .leader_end = end});
    }
    runtime::sleep_for(world_, pause);
  }

  // The coordinator must drop the offsets of a deleted topic, also if it cannot write at the time.
  void delete_input(const Operation& operation) {
    settle();
    disturb(offsets_, operation.word("how"));
    if (operation.flag("heal_first")) heal(offsets_);
    if (!operation.flag("in_one_image"))
      remove(input_);
    else
      input_.id = {7, images_};
    publish(input_);
    for (Producer& producer : producers_) producer.offset = -1;
    if (operation.flag("lose_tombstones")) {
      runtime::sleep_for(world_, 5ms);
      disturb(offsets_, "truncate");
      heal(input_);
    }
    heal(offsets_);
    const Instant deadline = world_.now() + 500ms;
    while (!home_of(offsets_).groups.list() &&
           run_.expect(world_.now() < deadline, "slow_load", "the group coordinator is loading 500 ms after the heal"))
      replicate(5ms);
    replicate(50ms);
    heal(input_);
    for (const Producer& producer : producers_) spawn([this, &producer] { check_offset(producer); });
    settle();
  }

  // As in ZooKeeper mode: the next coordinator has missed the topic's creation, and perhaps the deletion before it.
  void load_with_stale_input(const Operation& operation) {
    settle();
    disturb(offsets_, "other_leader");
    Topic stale = input_;
    stale.id = operation.flag("has_old_topic") ? Uuid{8, images_} : Uuid{};
    publish(stale);
    home_of(offsets_).has_stale_topics = true;
    heal(offsets_);
    replicate(50ms);
    for (Producer by_name : producers_) {
      by_name.versions_back = std::max(by_name.versions_back, 1);
      spawn([this, by_name] { check_offset(by_name); });
      if (by_name.offset >= 0 && !stale.id.is_zero()) spawn([this, by_name] { commit_offset(by_name, by_name.offset); });
    }
    replicate(5ms);
    publish(input_);
    home_of(offsets_).has_stale_topics = false;
    settle();
  }

  broker::Disposition serve(broker::RequestContext& context, const broker::ApiHandler& handler) {
    const bool is_marker = context.api_key == protocol::WriteTxnMarkersRequest::api_key;
    if (!is_marker && (context.api_key != protocol::AddPartitionsToTxnRequest::api_key || context.version < 4))
      return handler.handle(context);
    const Operation* const fault = std::exchange(disturbances_[is_marker ? 0 : 1], nullptr);
    const std::string_view how = fault == nullptr ? "" : fault->word("how");
    protocol::WriteTxnMarkersRequest request;
    if (protocol::Reader body = context.body; is_marker && decode(body, context.version, request)) {
      // Under the old protocol, a late marker ends the next transaction, in Kafka too.
      if (std::ranges::all_of(request.markers, [](const auto& one) { return one.transaction_version >= 2; }))
        sent_markers_.push_back(request);
      if (how == "reject") return context.answer(reject_last(request, fault->index("error", leader_errors.size() + 1)));
    }
    if (how == "reject" || how == "lose_request") return broker::Disposition::unanswered;
    const broker::Disposition disposition = handler.handle(context);
    if (how == "delay_response") runtime::sleep_for(world_, 15ms);
    return how == "lose_response" ? broker::Disposition::unanswered : disposition;
  }

  protocol::WriteTxnMarkersResponse reject_last(protocol::WriteTxnMarkersRequest request, std::size_t error) {
    const std::string topic = request.markers.back().topics.back().name;
    request.markers.back().topics.pop_back();
    protocol::WriteTxnMarkersResponse response = brokers_[1].markers.write(request);
    response.markers.back().topics.push_back(
        {topic, {{0, to_wire(error < leader_errors.size() ? leader_errors[error] : Error::transaction_coordinator_fenced)}}});
    return response;
  }

  // ---- producers ----

  void spawn(const std::function<void()>& work) {
    ++fibers_;
    world_.spawn("client", [self = shared_from_this(), work] {
      work();
      --self->fibers_;
    });
  }

  // Retries until the request succeeds or `subject` is deleted. Without a subject it sends once, and accepts any error.
  template <class Request>
  Request::Response call(const Topic& to, const Request& request, int version, const Topic* subject) {
    while (subject == nullptr || !subject->id.is_zero()) {
      const Instant sent = world_.now();
      auto response = channel_->call(to.home, request, world_.now() + 30s, static_cast<std::int16_t>(version));
      if (subject == nullptr) break;
      if (response) {
        const Error error = protocol::error_from_wire(error_of(*response));
        if (error == Error::none) return std::move(*response);
        // A marker or a truncation during its verification fails a write.
        const bool may_lose_guard = &to != &states_ && (repeats_in_flight_ > 0 || guards_invalidated_ >= sent);
        run_.expect((may_lose_guard && error == Error::invalid_txn_state) || is_retriable(Request::api_key, version, error),
                    "fatal_error", "a correct client gets {} from version {} of {}", to_string(error), version,
                    protocol::to_string(static_cast<protocol::ApiKey>(Request::api_key)));
      }
      (void)retry_.wait();
    }
    return {};
  }

  template <class Request>
  static Request request_of(const Producer& producer) {
    Request request;
    request.transactional_id = producer.name;
    request.producer_id = producer.id;
    request.producer_epoch = producer.epoch;
    if constexpr (requires { request.group_id; }) request.group_id = producer.name;
    return request;
  }

  static void adopt(Producer& producer, const auto& response) {
    producer.id = response.producer_id;
    producer.epoch = response.producer_epoch;
    producer.sequences.clear();
  }

  void init(Producer& producer) {
    auto request = request_of<protocol::InitProducerIdRequest>({producer.name});
    request.transaction_timeout_ms = 900'000;
    adopt(producer, call(states_, request, 5 - producer.versions_back, &states_));
  }

  void add(const Producer& producer, const Topic& topic) {
    if (&topic == &offsets_) {
      call(states_, request_of<protocol::AddOffsetsToTxnRequest>(producer), 4 - producer.versions_back, &topic);
    } else {
      call(states_, protocol::AddPartitionsToTxnRequest{{}, producer.name, producer.id, producer.epoch, {{topic.name, {0}}}},
           3 - producer.versions_back, &topic);
    }
  }

  void write(Producer& producer, const Topic& topic, std::int64_t number, bool retries) {
    const int back = producer.versions_back;
    if (&topic == &offsets_) {
      auto request = request_of<protocol::TxnOffsetCommitRequest>(producer);
      request.topics = {{input_.name, input_.id, {{0, number, -1, ""}}}};
      call(topic, request, producer.is_old ? 4 - back : 6 - (back % 2), retries ? &topic : nullptr);
      return;
    }
    protocol::RecordBatchBuilder builder;
    builder.start({.transactional = true,
                   .producer_id = ProducerId{producer.id},
                   .producer_epoch = ProducerEpoch{producer.epoch},
                   .base_sequence = producer.sequences[topic.id]++});
    builder.append(number, std::nullopt, std::nullopt);
    const protocol::ProduceRequest request{
        producer.name, -1, 10'000, {{topic.name, {}, {{0, protocol::Records::of(builder.finish())}}}}};
    call(topic, request, producer.is_old ? 11 - back : 12, retries ? &topic : nullptr);
  }

  void commit_offset(const Producer& producer, std::int64_t offset) {
    const protocol::OffsetCommitRequest request{producer.name, -1, "",
                                                std::nullopt,  -1, {{input_.name, input_.id, {{0, offset, -1, ""}}}}};
    call(offsets_, request, 10 - (2 * producer.versions_back), &offsets_);
  }

  void begin(Producer& producer, const Operation& operation) {
    if (std::exchange(producer.is_busy, true)) return run_.result("skipped");
    run_.result("began {}", ++transactions_);
    spawn([this, &producer, &operation, number = transactions_] {
      transact(producer, operation, number);
      if (operation.flag("then_commit_offset")) {
        commit_offset(producer, number);
        producer.offset = number;
      }
      if (operation.flag("then_fetch_offset")) check_offset(producer);
      producer.is_busy = false;
    });
  }

  void transact(Producer& producer, const Operation& operation, std::int64_t number) {
    if (producer.id < 0) {
      producer.is_old = run_.settings().flag("version_1") || operation.flag("old_protocol");
      producer.versions_back = operation.int32("versions_back");
      init(producer);
    }
    const std::string_view end = operation.word("end");
    const bool has_late_write = end != "commit" && operation.flag("late_write");
    for (std::size_t at = 1; at <= 3; ++at) {
      Topic& topic = topics_[at];
      if (!operation.word("topics").contains(&topic == &offsets_ ? "o" : topic.name)) continue;
      if (producer.is_old) add(producer, topic);
      if (has_late_write) {
        spawn([this, &topic, number, zombie = producer, delay = operation.number("late_us") * 1us]() mutable {
          runtime::sleep_for(world_, delay);
          write(zombie, topic, number, false);
        });
      } else {
        write(producer, topic, number, true);
      }
      if (end == "commit") topic.committed.insert(number);
    }
    if (end != "restart") {
      auto request = request_of<protocol::EndTxnRequest>(producer);
      request.committed = end == "commit";
      const auto response = call(states_, request, producer.is_old ? 4 - producer.versions_back : 5, &states_);
      if (!producer.is_old) adopt(producer, response);
      if (offsets_.committed.contains(number)) producer.offset = number;
    }
    // Only a new epoch keeps a late write out of the next transaction.
    if (end == "restart" || (has_late_write && producer.is_old)) init(producer);
  }

  // ---- checks ----

  void check_offset(const Producer& producer) {
    protocol::OffsetFetchRequest request;
    request.require_stable = true;
    const int version = 10 - producer.versions_back;
    if (version >= 8) {
      request.groups.emplace_back().group_id = producer.name;
      request.groups[0].topics->push_back({input_.name, input_.id, {0}});
    } else {
      request.group_id = producer.name;
      request.topics->push_back({input_.name, {0}});
    }
    const auto response = call(offsets_, request, version, &offsets_);
    const auto offset_in = [](const auto& group) { return group.topics.at(0).partitions.at(0).committed_offset; };
    run_.expect_equal(version >= 8 ? offset_in(response.groups.at(0)) : offset_in(response), producer.offset, "stable_offset",
                      producer.name);
  }

  // A list is complete, or it reports that the coordinator is loading.
  void check_listed(const Broker& leader, const Topic& topic) {
    std::set<std::string> listed;
    if (&topic == &states_) {
      if (!leader.transactions.for_each([&](const std::string& id, const auto&) { listed.insert(id); })) return;
    } else {
      const auto groups = leader.groups.list();
      if (&topic != &offsets_ || !groups) return;
      for (const broker::ListedGroup& group : *groups) listed.insert(group.id);
    }
    for (const Producer& one : producers_)
      run_.expect((&topic == &states_ ? one.id : one.offset) < 0 || listed.contains(one.name), "incomplete_list",
                  "the coordinator of {} does not list {}", topic.name, one.name);
  }

  bool is_settled() {
    bool is_open = false;
    return fibers_ == 0 &&
           brokers_[0].transactions.for_each([&](const auto&, const auto& one) { is_open = is_open || one.is_open(); }) &&
           !is_open;
  }

  void check_log(Topic& topic) {
    log::Log& stored = replica(topic).log();
    run_.expect(stored.producers().oldest_open_transaction() == nullptr, "hanging_transaction",
                "{} has an open transaction that its coordinator has ended", topic.name);
    if (protocol::is_internal_topic(topic.name)) return;
    std::map<ProducerId, std::multiset<std::int64_t>> open;
    std::multiset<std::int64_t> committed;
    for (const Offset end = stored.high_watermark(); topic.checked < end;) {
      const log::FileRange range =
          stored.read(topic.checked, {.max_bytes = 1 << 20, .upper_bound = end, .min_one_message = true}).value().range;
      ByteBuffer bytes(range.bytes), scratch;
      if (!run_.expect(range.bytes > 0 && runtime::pread_full(*range.file, bytes, range.position), "storage", "cannot read {}",
                       topic.name))
        return;
      protocol::BatchCursor cursor{bytes};
      for (protocol::RecordBatchView batch; cursor.next(batch); topic.checked = batch.next_offset()) {
        protocol::RecordView record;
        (void)protocol::RecordReader::open(batch, brokers_[0].compressor, scratch, bytes.size()).value().next(record);
        auto& numbers = open[batch.producer_id()];
        if (!batch.is_control())
          numbers.insert(record.timestamp_ms);
        else if (protocol::control_type_of(record) == protocol::ControlType::commit)
          committed.merge(numbers);
        else
          numbers.clear();
      }
    }
    const auto text = [](const auto& numbers) { return fmt::format("transactions [{}]", fmt::join(numbers, " ")); };
    run_.expect_equal(text(committed), text(std::exchange(topic.committed, {})), "committed_records", topic.name);
  }

  ComponentRun& run_;
  runtime::World& world_;
  sim::Node& node_;
  std::deque<Broker> brokers_;
  std::optional<broker::BrokerChannel> channel_;
  raft::MetadataImage image_;
  std::array<Topic, 5> topics_{{{std::string{protocol::transaction_state_topic_name}, NodeId{0}},
                                {std::string{protocol::offsets_topic_name}, NodeId{run_.settings().int32("offsets_broker")}},
                                {"a", NodeId{run_.settings().int32("a_broker")}},
                                {"b", NodeId{1}},
                                {"input", NodeId{3}}}};
  Topic &states_ = topics_[0], &offsets_ = topics_[1], &input_ = topics_[4];
  std::array<Producer, 3> producers_{{{"p0"}, {"p1"}, {"p2"}}};
  std::array<const Operation*, 2> disturbances_{};  // for the next markers and the next verification
  std::vector<protocol::WriteTxnMarkersRequest> sent_markers_;
  runtime::WaitQueue retry_{world_};
  std::uint64_t images_ = 0;
  std::int64_t transactions_ = 0, fibers_ = 0, repeats_in_flight_ = 0;
  Instant guards_invalidated_{};
};

void run_sequence(ComponentRun& run) {
  SimulatedNode machine{run};
  machine.run([&](runtime::World& world) {
    const auto driver = std::make_shared<Driver>(run, world, machine.node());
    driver->start();
    while (const Operation* const operation = run.next()) driver->apply(*operation);
    if (!run.mismatch()) driver->settle();
  });
}

}  // namespace
}  // namespace coordinators_search

const Component& coordinators_component() {
  static const Parameter how = word("how", {"truncate", "stall", "shrink_isr", "new_epoch", "no_leader", "other_leader"}, 50);
  static const Component component{
      "coordinators",
      "both coordinators on real partitions: handlers, markers, verification and leader changes",
      {"settings",
       1,
       "",
       {flag("version_1", 35), flag("near_last_epoch", 30), number("offsets_broker", 0, 1), number("a_broker", 0, 1),
        flag("snapshots")}},
      {{"transaction",
        30,
        "start a transaction that writes to topics a and b, or commits offsets (o)",
        {number("producer", 0, 2), word("topics", {"a", "o", "ab", "ao", "bo", "abo"}),
         word("end", {"commit", "abort", "restart"}, 35), flag("late_write"), number("late_us", 0, 4000),
         flag("old_protocol", 15), number("versions_back", 0, 3), flag("then_commit_offset", 20), flag("then_fetch_offset")}},
       {"run", 30, "let clients retry and followers fetch", {number("rounds", 1, 6), number("us", 20, 8000)}},
       {"disturb",
        12,
        "change a partition's leader or follower for some rounds; `truncate` loses the uncommitted records",
        {word("topic", {"transactions", "offsets", "a", "b"}), how, number("rounds", 0, 4), flag("lasts", 15)}},
       {"disturb_request",
        6,
        "fail or delay the next markers or verification between the brokers",
        {flag("verification"), word("how", {"reject", "lose_request", "lose_response", "delay_response"}, 45),
         number("error", 0, 6)}},
       {"repeat_markers", 4, "deliver earlier markers of transaction version 2 again", {number("back", 0, 3)}},
       {"delete_output", 1, "delete topic b until the next `settle`"},
       {"delete_input",
        1,
        "delete and create the topic of the offsets while their coordinator is disturbed",
        {how, flag("heal_first"), flag("in_one_image"), flag("lose_tombstones")}},
       {"stale_input",
        1,
        "load the group coordinator before its broker knows the topic of the offsets",
        {flag("has_old_topic")}},
       {"settle", 5, "heal, wait for all transactions, and compare the logs"}},
      coordinators_search::run_sequence};
  return component;
}

}  // namespace squall::components
