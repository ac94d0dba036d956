#include "sim/components/groups/group_server.h"

#include "core/protocol/framing.h"
#include "core/protocol/messages/consumer_protocol.h"

namespace squall::components::groups_search {
namespace {

constexpr std::size_t record_bytes_max = 1 << 16;

std::optional<std::string> nullable(const std::string& value) { return value.empty() ? std::nullopt : std::optional{value}; }
std::int32_t milliseconds(Micros time) { return static_cast<std::int32_t>(time / millisecond); }
std::int32_t index_of(const std::string& partition) { return partition[2] - '0'; }
std::string_view error_name(std::int16_t code) { return to_string(protocol::error_from_wire(code)); }

template <class Topic>
Topic& entry_for(std::vector<Topic>& topics, const std::string& partition) {
  if (topics.empty() || topics.back().name != topic_of(partition)) topics.emplace_back().name = topic_of(partition);
  return topics.back();
}

template <class Message>
ByteBuffer to_bytes(const Message& message) {
  ByteBuffer bytes;
  protocol::Writer writer{bytes};
  (void)protocol::encode_versioned(writer, 1, message);
  writer.finish();
  return bytes;
}

std::string subscription_text(const ByteBuffer& bytes) {
  protocol::Reader reader{bytes};
  protocol::ConsumerProtocolSubscription message;
  if (!protocol::decode_versioned(reader, message) || !message.user_data) return "corrupt";
  return std::string{as_text(*message.user_data)} + text(Names(message.topics.begin(), message.topics.end())) +
         text(partition_names(message.owned_partitions));
}

std::string assignment_text(const ByteBuffer& bytes) {
  protocol::Reader reader{bytes};
  protocol::ConsumerProtocolAssignment message;
  if (bytes.size() >= 2 && bytes[1] > 1) return "newer than the subscription";
  return bytes.empty() || protocol::decode_versioned(reader, message) ? text(partition_names(message.assigned_partitions))
                                                                      : "corrupt";
}

// The topics as the model sees them: `matching` applies the ACL. The server must do that itself.
class PermittedTopics final : public broker::GroupTopics {
 public:
  explicit PermittedTopics(const Environment& world) : world_{world} {}

  [[nodiscard]] std::optional<Topic> find(std::string_view name) const override { return world_.find(name); }
  [[nodiscard]] std::optional<std::string> name_of(Uuid id) const override { return world_.name_of(id); }
  [[nodiscard]] std::optional<Duration> group_setting(std::string_view group, std::string_view key) const override {
    return world_.group_setting(group, key);
  }
  [[nodiscard]] std::expected<Names, std::string> matching(const std::string& regex) const override {
    auto names = world_.matching(regex);
    if (names) names->erase(world_.denied_topic);
    return names;
  }

 private:
  const Environment& world_;
};

}  // namespace

// Reports the findings of the audit as mismatches.
class Server::Model final : public scenarios::AuditHost {
 public:
  Model(ComponentRun& of_run, const broker::GroupConfig& of_server) : run{of_run}, config{of_server} {}

  [[nodiscard]] scenarios::Subject subject(std::string_view /*group*/) const override { return {}; }
  void fail(const scenarios::Check& check, std::string_view /*code*/, std::string_view /*group*/,
            const std::string& what) override {
    const std::map<const scenarios::Check*, std::string_view> codes{
        {&checks.committed, "early_response"},   {&checks.errors, "response"},
        {&checks.answered, "response"},          {&checks.offsets, "offsets"},
        {&checks.assignments, "illegal_choice"}, {&checks.timeouts, "internal_state"}};
    run.expect(false, codes.contains(&check) ? codes.at(&check) : "description", "{}", what);
  }

  ComponentRun& run;
  broker::GroupConfig config;
  scenarios::CheckList list;
  scenarios::CoordinatorChecks checks{list};
  scenarios::CoordinatorAudit audit{config, checks, *this};
};

// A model that has replayed the start of the log, and takes no step.
struct Server::Replay {
  explicit Replay(ComponentRun& run) : model{run, {}} {}

  Model model;
  std::size_t records = 0;
};

Server::Server(ComponentRun& run, const Environment& world)
    : run_{run}, world_{world}, replay_{std::make_shared<Replay>(run)} {}

Micros Server::retention_check() const { return micros(model_->audit.retention_check()); }

broker::GroupMoment Server::moment() const {
  return {Instant{std::chrono::microseconds{world_.now}}, wall_ms(world_.now), &world_, &world_};
}

Micros Server::next_deadline() const { return micros(core_->next_deadline()); }

std::string Server::name(const std::string& id) {
  if (id.size() < 20) return id;
  const auto [entry, is_new] = names_.try_emplace(id, next_name_);
  if (is_new) ids_[std::exchange(next_name_, "unexpected")] = id;
  return entry->second;
}

MemberNamer Server::namer() {
  return [this](const std::string& id) { return name(id); };
}

std::string Server::id_of(const std::string& member) const {
  const auto found = ids_.find(member);
  return found == ids_.end() ? member : found->second;
}

void Server::step_member(const broker::GroupCall& call, const Request& request) {
  const auto send_as_member = [&](auto& message) {
    message.group_id = request.group;
    message.member_id = id_of(request.member);
    if constexpr (requires { message.group_instance_id; }) message.group_instance_id = nullable(request.instance);
    if constexpr (requires { message.generation_id; }) message.generation_id = request.epoch;
    if constexpr (requires { message.protocol_type; }) message.protocol_type = request.type;
    if constexpr (requires { message.rebalance_timeout_ms; }) message.rebalance_timeout_ms = milliseconds(request.rebalance);
    if constexpr (requires { message.session_timeout_ms; }) {
      if (request.version == 0) message.rebalance_timeout_ms = -1;
    }
    apply(broker::GroupStep::Request{&call, &message}, core_->step(call, message), &request);
  };
  if (request.api == Api::join) {
    protocol::JoinGroupRequest join;
    join.session_timeout_ms = milliseconds(request.session);
    protocol::ConsumerProtocolSubscription subscription;
    subscription.topics.assign(request.topics->begin(), request.topics->end());
    for (const std::string& one : *request.owned) subscription.owned_partitions.push_back({topic_of(one), {index_of(one)}});
    for (const std::string& assignor : request.protocols) {
      const ByteView bytes = as_bytes(assignor);
      subscription.user_data.emplace(bytes.begin(), bytes.end());
      join.protocols.push_back({assignor, to_bytes(subscription)});
    }
    return send_as_member(join);
  }
  if (request.api == Api::sync) {
    protocol::SyncGroupRequest sync;
    sync.protocol_name = request.protocol;
    for (const auto& [member, partitions] : request.assignments) {
      protocol::ConsumerProtocolAssignment assignment;
      for (const std::string& one : partitions) assignment.assigned_partitions.push_back({topic_of(one), {index_of(one)}});
      if (request.oversized) assignment.user_data.emplace(record_bytes_max);
      sync.assignments.push_back({id_of(member), to_bytes(assignment)});
    }
    return send_as_member(sync);
  }
  if (protocol::HeartbeatRequest classic; request.api == Api::heartbeat) return send_as_member(classic);
  protocol::ConsumerGroupHeartbeatRequest heartbeat;
  heartbeat.member_epoch = request.epoch;
  if (request.epoch == 0) heartbeat.rack_id = "rack";
  heartbeat.instance_id = nullable(request.instance);
  heartbeat.server_assignor = nullable(request.assignor);
  heartbeat.subscribed_topic_regex = request.regex;
  if (request.topics) heartbeat.subscribed_topic_names.emplace(request.topics->begin(), request.topics->end());
  if (request.topics && request.connection > 1) std::ranges::reverse(*heartbeat.subscribed_topic_names);
  if (request.owned) heartbeat.topic_partitions.emplace();
  for (const std::string& one : request.owned.value_or(Names{}))
    heartbeat.topic_partitions->push_back({{static_cast<std::uint8_t>(one[0]), std::stoull(one.substr(4))}, {index_of(one)}});
  return send_as_member(heartbeat);
}

void Server::step(const broker::GroupCall& call, const Request& request) {
  const auto submit = [&](const auto& message) {
    apply(broker::GroupStep::Request{&call, &message}, core_->step(call, message), &request);
  };
  switch (request.api) {
    case Api::leave: {
      protocol::LeaveGroupRequest leave;
      leave.group_id = request.group;
      leave.members.push_back({id_of(request.member), nullable(request.instance), std::nullopt});
      if (!request.second_member.empty()) leave.members.push_back({id_of(request.second_member), std::nullopt, std::nullopt});
      return submit(leave);
    }
    case Api::commit: {
      broker::TransactionalCommit commit{{request.group,
                                          request.epoch,
                                          id_of(request.member),
                                          nullable(request.instance),
                                          milliseconds(request.retention),
                                          {}},
                                         ProducerId{request.producer},
                                         ProducerEpoch{3}};
      const auto leader_epoch = static_cast<std::int32_t>(request.retention >= 0 ? -1 : request.offset % 7);
      for (const std::string& one : request.partitions)
        entry_for(commit.topics, one)
            .partitions.push_back({index_of(one), request.offset, leader_epoch, nullable(request.metadata)});
      return request.producer != 0 ? submit(commit) : submit(static_cast<protocol::OffsetCommitRequest&>(commit));
    }
    case Api::fetch: {
      broker::FetchGroupOffsets fetch{{request.group, nullable(id_of(request.member)), request.epoch}, request.require_stable};
      for (const std::string& one : request.partitions)
        entry_for(*fetch.topics, one).partition_indexes.push_back(index_of(one));
      if (request.partitions.empty()) fetch.topics.reset();
      return submit(fetch);
    }
    case Api::delete_offsets: {
      protocol::OffsetDeleteRequest deletion{request.group, {}};
      for (const std::string& one : request.partitions) entry_for(deletion.topics, one).partitions.push_back({index_of(one)});
      return submit(deletion);
    }
    case Api::delete_group: return submit(broker::DeleteGroup{request.group});
    case Api::marker: {
      const broker::OffsetsMarker marker{ProducerId{request.producer}, ProducerEpoch{3}, request.commits, 0};
      apply(broker::GroupStep::Marker{request.id, &marker}, core_->end_transaction(request.id, marker));
      run_.expect(responses_.size() == 1 && responses_.begin()->second.error == Error::none, "response", "a marker fails");
      return;
    }
    default: return step_member(call, request);
  }
}

Response Server::translate(const broker::GroupAnswer& answer) {
  Response response;
  std::string& body = response.body;
  Names results;
  std::visit(
      [&](const auto& one) {
        if constexpr (requires { one.error_code; }) response.error = protocol::error_from_wire(one.error_code);
      },
      answer);
  if (response.error != Error::none && response.error != Error::member_id_required) return response;
  if (const auto* join = std::get_if<protocol::JoinGroupResponse>(&answer)) {
    body = name(join->member_id);
    if (response.error != Error::none) return response;
    body += fmt::format(" generation={} {}/{} leader={}", join->generation_id, join->protocol_type.value_or(""),
                        join->protocol_name.value_or(""), name(join->leader));
    for (const auto& one : join->members)
      results.insert(
          fmt::format(" {}({}):{}", name(one.member_id), one.group_instance_id.value_or(""), subscription_text(one.metadata)));
    for (const std::string& one : results) body += one;
    if (join->skip_assignment) body += " skip_assignment";
  } else if (const auto* sync = std::get_if<protocol::SyncGroupResponse>(&answer)) {
    body = fmt::format("{}/{} {}", sync->protocol_type.value_or(""), sync->protocol_name.value_or(""),
                       assignment_text(sync->assignment));
  } else if (const auto* leave = std::get_if<protocol::LeaveGroupResponse>(&answer)) {
    for (const auto& one : leave->members) body += fmt::format("[{}]", error_name(one.error_code));
  } else if (const auto* heartbeat = std::get_if<protocol::ConsumerGroupHeartbeatResponse>(&answer)) {
    body = fmt::format("{} epoch={}", name(heartbeat->member_id.value_or("")), heartbeat->member_epoch);
    if (heartbeat->member_epoch >= 0) body += fmt::format(" interval={}", heartbeat->heartbeat_interval_ms);
    if (heartbeat->assignment) body += " " + text(partition_names(heartbeat->assignment->topic_partitions));
  } else if (const auto* commit = std::get_if<protocol::OffsetCommitResponse>(&answer)) {
    for (const auto& topic : commit->topics) {
      for (const auto& one : topic.partitions)
        results.emplace(to_string(response.error = protocol::error_from_wire(one.error_code)));
    }
    if (results.size() != 1) body = text(results);
  } else if (const auto* deletion = std::get_if<protocol::OffsetDeleteResponse>(&answer)) {
    for (const auto& topic : deletion->topics) {
      for (const auto& one : topic.partitions)
        results.insert(fmt::format("{}-{}={}", topic.name, one.partition_index, error_name(one.error_code)));
    }
    body = text(results);
  } else if (const auto* fetch = std::get_if<protocol::OffsetFetchResponse::OffsetFetchResponseGroup>(&answer)) {
    for (const auto& topic : fetch->topics) {
      for (const auto& one : topic.partitions) {
        std::string result = partition_name(topic.name, one.partition_index) + '=';
        result += offset_text(one.committed_offset, one.committed_leader_epoch, one.metadata.value_or(""));
        if (one.error_code != 0) result += error_name(one.error_code);
        results.insert(results.end(), std::move(result));
      }
    }
    body = text(results);
  }
  return response;
}

std::optional<Response> Server::send(Request request) {
  if (!request.new_member.empty()) next_name_ = request.new_member;
  request.id = ++requests_;
  step({moment(), request.id, request.version, request.client, "host", request.connection}, request);
  const auto response = responses_.extract(request.id);
  return response ? std::optional{std::move(response.mapped())} : std::nullopt;
}

void Server::append(const broker::GroupRecord& record, const std::optional<broker::RecordTransaction>& transaction) {
  using enum Entry::Kind;
  ++position_;
  const ProducerId producer = transaction ? transaction->producer_id : no_producer;
  auto stored = std::make_shared<Record>(record);
  if (!transaction || !transaction->is_marker) {
    stored->decoded_key = protocol::decode_group_key(record.key).value();
    if (record.value) stored->decoded_value = protocol::decode_group_value(record.key[1], *record.value).value();
  }
  log_.push_back({std::move(stored),
                  !transaction             ? plain
                  : transaction->is_marker ? marker
                                           : open,
                  producer, batches_, log_end_++});
  if (transaction) run_.expect(transaction->producer_epoch == ProducerEpoch{3}, "record", "wrong producer epoch");
  if (log_.back().kind != marker) return;
  for (Entry& entry : log_) {
    if (entry.kind == open && entry.producer == producer) entry.kind = record.key.back() == 1 ? committed : aborted;
  }
}

// A response that reports a group also waits for its tombstones. `reported_group` may be empty.
void Server::check_wait(const broker::GroupReply& reply, const std::string& reported_group) {
  if (run_.mismatch()) return;
  std::int64_t required = model_->audit.take_required_offset(reply.request).value_or(0);
  if (!reported_group.empty()) required = model_->audit.groups().at(reported_group).log.end_offset;
  run_.expect(reply.after <= position_, "response", "a response waits for an unwritten record");
  model_->audit.check_committed(required, reply.after == 0 ? 0 : log_end_ - static_cast<std::int64_t>(position_ - reply.after));
}

void Server::audit(const broker::GroupStep::Input& input, const broker::GroupEffects& effects) {
  ++batches_;
  for (const broker::GroupRecord& record : effects.records) append(record, effects.transaction);
  run_.expect_equal(core_->position(), position_, "record", "the number of written records");
  if (run_.mismatch()) return;
  const PermittedTopics visible{world_};
  model_->audit.stepped({{moment().now, moment().wall_ms, &visible}, input, effects, *core_});
}

Group Server::view(const std::string& id) {
  const auto found = model_->audit.groups().find(id);
  if (found == model_->audit.groups().end()) return {};
  return view_of(found->second, namer());
}

void Server::apply(const broker::GroupStep::Input& input, const broker::GroupEffects& effects, const Request* request) {
  audit(input, effects);
  responses_.clear();
  for (const broker::GroupReply& reply : effects.replies) {
    const Response& response = responses_[reply.request] = translate(reply.answer);
    const bool reports_group = request != nullptr && request->api >= Api::consumer_heartbeat && response.error == Error::none;
    check_wait(reply, reports_group ? request->group : "");
  }
  for (auto& [id, group] : groups_) {
    if (run_.mismatch() || has_lost_records_ || (request != nullptr && request->group != id)) continue;
    if (request != nullptr && request->api == Api::fetch && effects.records.empty()) {
      check_responses({run_, world_, group, group, request, responses_, facts_[id]});
      continue;
    }
    const bool is_load = std::holds_alternative<broker::GroupStep::Loaded>(input);
    std::optional<Group> before;
    if (group.is_consumer && effects.records.empty() && !is_load) {
      read_consumer_timers(model_->audit.groups().at(id), namer(), group);  // no rule reads their former values
    } else {
      before = std::exchange(group, view(id));
    }
    const Transition transition{run_, world_, before ? *before : group, group, request, responses_, facts_[id]};
    if (is_load) {
      check_load(transition);
    } else {
      check_responses(transition);
      check_membership(transition);
    }
  }
}

// The model also sees the deadlines for which the server has no timer.
void Server::tick() {
  apply(broker::GroupStep::Tick{}, next_deadline() <= world_.now ? core_->tick(moment()) : broker::GroupEffects{});
}

void Server::resume() {
  core_->resume(moment());
  model_->audit.resume(moment());
  for (auto& [id, group] : groups_) group = view(id);
}

void Server::acl_changed() { model_->audit.topics_changed(); }

void Server::topics_changed(const Names& deleted) {
  core_->topics_changed();
  model_->audit.topics_changed();
  if (!deleted.empty()) apply(broker::GroupStep::TopicsDeleted{&deleted}, core_->topics_deleted(deleted, world_));
}

// Continues the replay of an earlier load.
const scenarios::CoordinatorAudit& Server::replay_model() {
  for (; replay_->records < log_.size(); ++replay_->records) {
    const auto& [record, kind, producer, batch, offset] = log_[replay_->records];
    const broker::RecordTransaction transaction{
        .producer_id = producer, .producer_epoch = ProducerEpoch{3}, .is_marker = kind == Entry::Kind::marker};
    replay_->model.audit.replay(offset, record->key, record->value,
                                kind == Entry::Kind::plain ? std::nullopt : std::optional{transaction});
  }
  return replay_->model.audit;
}

// Follows GroupShard.
void Server::load() {
  broker::GroupConfig config = world_.config;
  config.offsets_retention_check_interval = std::chrono::microseconds{retention_interval};
  config.offset_metadata_max_bytes = metadata_bytes_max;
  config.record_bytes_max = record_bytes_max;
  core_ = std::make_shared<broker::GroupCoordinator>(config, Random{++loads_});
  model_ = std::make_shared<Model>(run_, config);
  model_->audit.copy_replay(replay_model());
  for (const auto& [record, kind, producer, batch, offset] : log_) {
    if (kind == Entry::Kind::marker) {
      core_->replay_marker(producer, record->key.back() == 1);
      continue;
    }
    const protocol::GroupKey& key = record->decoded_key;
    if (!record->decoded_value) {
      core_->replay(key, nullptr);
      continue;
    }
    const protocol::GroupValue& value = *record->decoded_value;
    if (kind == Entry::Kind::plain)
      core_->replay(key, &value);
    else
      core_->replay_pending(producer, std::get<protocol::OffsetCommitKey>(key), std::get<protocol::OffsetCommitValue>(value));
  }
  model_->audit.log_ends_at(log_end_, [](std::int64_t) { return false; });
  position_ = broker::loaded_position;
  apply(broker::GroupStep::Loaded{}, core_->loaded(moment()));
  Names deleted = core_->committed_topics();
  std::erase_if(deleted, [&](const std::string& topic) { return world_.topics.contains(topic); });
  if (!deleted.empty()) apply(broker::GroupStep::TopicsDeleted{&deleted}, core_->topics_deleted(deleted, world_));
}

// As Kafka's cleaner, it stops at the first open transaction and drops aborted records.
std::size_t Server::compact(std::int64_t percent, bool drops_tombstones) {
  replay_ = std::make_shared<Replay>(run_);
  const auto end =
      std::ranges::find(log_.begin(), log_.begin() + std::ssize(log_) * percent / 100, Entry::Kind::open, &Entry::kind);
  Names seen;
  for (auto entry = std::reverse_iterator{end}; entry != log_.rend(); ++entry) {
    if (entry->kind == Entry::Kind::marker) continue;
    const bool is_latest = entry->kind != Entry::Kind::aborted && seen.emplace(as_text(entry->record->key)).second;
    if (!is_latest || (drops_tombstones && !entry->record->value)) entry->record = nullptr;
  }
  return std::erase_if(log_, [](const Entry& entry) { return entry.record == nullptr; });
}

std::size_t Server::truncate(std::int64_t percent) {
  if (log_.empty()) return 0;
  has_lost_records_ = true;
  replay_ = std::make_shared<Replay>(run_);
  const std::uint64_t first_lost = log_.rbegin()[std::ssize(log_) * percent / 100].batch;
  const std::size_t lost = std::erase_if(log_, [&](const Entry& entry) { return entry.batch >= first_lost; });
  std::erase_if(log_, [](const Entry& entry) { return entry.kind != Entry::Kind::plain; });
  return lost;
}

Names Server::list() const {
  core_->check_invariants();
  Names lines;
  for (const broker::ListedGroup& one : core_->list())
    lines.insert(fmt::format("{}:{}:{}/{}", one.id, one.state, one.type, one.protocol_type));
  return lines;
}

void Server::compare_internals(const std::string& id, const Group& model) {
  const auto found = core_->groups().find(id);
  if (found == core_->groups().end() || run_.mismatch()) return;
  const auto& group = found->second;
  const auto same = [&](const auto& server, const auto& expected, std::string_view field, std::string_view owner) {
    run_.expect(server == expected, "internal_state", "{} of {}: the server has {}, and the model {}", field, owner, server,
                expected);
  };
  for (const auto& [key, expected] : model.members) {
    if (const broker::ClassicMember* const classic = group.classic.find(id_of(key))) {
      same(micros(classic->deadline()), expected.session_ends, "the deadline", key);
      same(to_ms(classic->session_timeout), expected.session / millisecond, "the session timeout", key);
      same(to_ms(classic->rebalance_timeout), expected.rebalance / millisecond, "the rebalance timeout", key);
      same(classic->protocols.size(), expected.protocols.size(), "the number of assignors", key);
      same(classic->client_host, "host", "the host", key);
      continue;
    }
    const broker::ConsumerMember& member = group.consumer.value().members.at(id_of(key));
    same(micros(member.session_ends), expected.session_ends, "the session's end", key);
    same(micros(std::min(member.revocation_ends, member.join_ends)), expected.rebalance_ends, "the rebalance deadline", key);
    same(micros(member.sync_ends), expected.sync_ends, "the sync deadline", key);
    same(member.metadata.rebalance_timeout_ms, expected.rebalance / millisecond, "the rebalance timeout", key);
    same(member.metadata.server_assignor.value_or(""), expected.assignor, "the assignor", key);
    same(member.metadata.rack_id.has_value(), !expected.is_classic(), "the rack", key);
    same(member.revoking.size(), expected.revoking.size(), "the number of revocations", key);
    if (member.epoch > 0) same(member.previous_epoch, expected.previous_epoch, "the previous epoch", key);
  }
  if (!model.is_consumer) same(group.classic.generation, model.epoch, "the generation", id);
  same(micros(group.classic.join_ends), model.join_ends, "the join deadline", id);
  same(group.classic.pending.size(), model.pending.size(), "the number of pending ids", id);
  same(group.pending_offsets.size(), model.unstable.size(), "the number of unstable offsets", id);
  for (const auto& [key, expected] : model.offsets) {
    const auto& [partition, producer] = key;
    run_.expect(world_.topics.contains(topic_of(partition)), "offsets", "the offset of {} outlives its topic", partition);
    if (producer != 0) continue;
    const broker::CommittedOffset& offset = group.offsets.at(topic_of(partition)).at(index_of(partition));
    same(offset.committed_ms, expected.committed_ms, "the commit time", partition);
    same(offset.expires_ms, expected.expires_ms, "the expiry", partition);
  }
}

std::string Server::describe(const std::string& group) {
  const auto query = [&]<class Query>(const Query& request) {
    const broker::GroupCall call{moment(), ++requests_, 5, "admin", "host"};
    broker::GroupEffects effects = core_->step(call, request);
    audit(broker::GroupStep::Request{&call, &request}, effects);
    broker::GroupReply& reply = effects.replies.at(0);
    check_wait(reply, group);
    return std::get<typename broker::GroupAnswerTo<Query>::Type>(std::move(reply.answer));
  };
  Names members;
  if (const auto consumer = query(broker::DescribeConsumerGroup{group}); consumer.error_code == 0) {
    for (const auto& one : consumer.members) {
      const Names topics(one.subscribed_topic_names.begin(), one.subscribed_topic_names.end());
      members.insert(fmt::format("{}({}) {} classic={} epoch={} {}{} has={} target={}", name(one.member_id),
                                 one.instance_id.value_or(""), one.client_id, one.member_type == 0, one.member_epoch,
                                 text(topics), one.subscribed_topic_regex.value_or(""),
                                 text(partition_names(one.assignment.topic_partitions)),
                                 text(partition_names(one.target_assignment.topic_partitions))));
    }
    return fmt::format("{} epoch={} target_epoch={} {}", consumer.group_state, consumer.group_epoch, consumer.assignment_epoch,
                       text(members));
  }
  const auto classic = query(broker::DescribeGroup{group});
  if (classic.group_state == "Dead") return "Dead";
  for (const auto& one : classic.members) {
    const std::string details =
        one.member_metadata.empty() ? "" : subscription_text(one.member_metadata) + assignment_text(one.member_assignment);
    members.insert(
        fmt::format("{}({}) {} {}", name(one.member_id), one.group_instance_id.value_or(""), one.client_id, details));
  }
  return fmt::format("{} {}/{} {}", classic.group_state, classic.protocol_type, classic.protocol_data, text(members));
}

}  // namespace squall::components::groups_search
