// Pairs requests with responses, and follows processes and topic ids.
#include "sim/features/applications/traffic/traffic_monitor.h"

#include <algorithm>

#include "core/base/assert.h"
#include "core/protocol/api.h"
#include "core/protocol/error_code.h"
#include "core/protocol/messages/create_topics.h"
#include "core/protocol/messages/delete_topics.h"
#include "core/protocol/messages/metadata.h"
#include "core/protocol/request.h"
#include "sim/scenario/language/met_errors.h"

namespace squall::scenarios {
namespace {

constexpr Duration slow_response_min = std::chrono::seconds{1};

}  // namespace

void TrafficMonitor::request(TrafficConnectionId connection, const TrafficSource& source, NodeId broker, ByteView frame,
                             Instant now) {
  protocol::Reader reader{frame};
  protocol::RequestHeader header;
  if (!protocol::decode_request_header(reader, header) || protocol::api_info(header.request_api_key) == nullptr) return;
  const std::string id = header.client_id.value_or("");
  ClientActivity& client = clients_[{source, id}];
  TrafficProfile& profile = profiles_[source.application];
  if (client.totals.requests++ == 0) {
    client.totals.client_id = id;
    client.totals.application = profile.application = source.application;
    client.source = source;
    client.number = clients_.size();
    client.state = processes_[source];
    client.health = &health_;
    if (profile.client_ids.empty()) profile.first_request_at = now;
    profile.client_ids.insert(id);
  }
  Link& link = links_[connection];
  if (link.client == nullptr) {
    link.client = &client;
    if (client.connections++ == 0) client.disturbed_at = now;
  }
  Call call{connection,
            broker,
            &client,
            header.request_api_key,
            header.request_api_version,
            header.correlation_id,
            now,
            now + slow_response_min};
  ApiUse& use = profile.apis[std::string{api_of(call)}];
  if (use.requests++ == 0) use.first_at = now;
  use.version = std::max(use.version, call.version);
  use.last_at = profile.last_request_at = now;
  note_ = {};
  if (!read_producer_request(call, reader) && !read_consumer_request(call, reader) && !read_share_request(call, reader)) {
    const auto api = static_cast<protocol::ApiKey>(call.api);
    // A client that cannot reach a leader or a coordinator sends nothing but these two.
    if (api == protocol::ApiKey::metadata || api == protocol::ApiKey::find_coordinator) disturb(client, now);
    if (api == protocol::ApiKey::metadata) read<protocol::MetadataRequest>(call, reader);
    // The body has only the library's name and version.
    const std::string_view library = api == protocol::ApiKey::api_versions ? as_text(reader.rest()) : "";
    if (library.contains("rdkafka") || library.contains("confluent-kafka")) profile.uses_librdkafka = true;
    if (api == protocol::ApiKey::create_topics) read<protocol::CreateTopicsRequest>(call, reader);
    if (api == protocol::ApiKey::delete_topics) read<protocol::DeleteTopicsRequest>(call, reader);
    if (api == protocol::ApiKey::sasl_authenticate) note_login(call, reader.rest(), now);
  }
  if (!call.has_response) return log_call(call, now);
  client.deadlines.insert(call.deadline);
  link.calls.push_back(std::move(call));
}

void TrafficMonitor::note_login(Call& call, ByteView body, Instant now) {
  const std::string earlier = std::exchange(call.client->last_login, std::string{as_text(body)});
  if (!earlier.empty() && earlier != call.client->last_login)
    met_errors_.add(call.client->source.application, met::new_login, now);
  // Each version of the response starts with its error code.
  call.finish = [this](const Call& finished, protocol::Reader* reader, Instant at) {
    if (reader == nullptr || reader->rest().size() < sizeof(std::int16_t)) return;
    if (const auto code = load_be<std::int16_t>(reader->rest().data()); code != 0)
      met_errors_.add(finished.client->source.application, protocol::to_string(protocol::error_from_wire(code)), at);
  };
}

void TrafficMonitor::response(TrafficConnectionId connection, ByteView frame, Instant now) {
  const auto link = links_.find(connection);
  if (link == links_.end() || frame.size() < sizeof(std::int32_t)) return;
  std::deque<Call>& calls = link->second.calls;
  const auto found = std::ranges::find(calls, load_be<std::int32_t>(frame.data()), &Call::correlation_id);
  if (found == calls.end()) return;
  // Responses come in order, so the earlier requests get none.
  for (auto skipped = found - calls.begin(); skipped > 0; --skipped) {
    finish_call(calls.front(), nullptr, now);
    calls.pop_front();
  }
  const Call& call = calls.front();
  protocol::Reader reader{frame};
  protocol::ResponseHeader header;
  const bool has_header = decode(reader, protocol::response_header_version(call.api, call.version), header).has_value();
  finish_call(call, has_header ? &reader : nullptr, now);
  calls.pop_front();
}

void TrafficMonitor::finish_call(const Call& call, protocol::Reader* reader, Instant now) {
  if (now > call.deadline) {
    disturb(*call.client, now);
    met_errors_.add(call.client->source.application, met::timeout, now);
  }
  call.client->deadlines.erase(call.client->deadlines.find(call.deadline));
  note_ = {};
  if (reader == nullptr) note_.error = "no response";
  if (call.finish) call.finish(call, reader, now);
  // A client that closes in a healthy cluster abandons requests too.
  const bool is_lost = reader == nullptr && (now > call.deadline || !health_.is_healthy);
  if ((is_lost || note_.has_failed) && health_.last_fault_at && call.client->totals.records_fetched > 0)
    call.client->failed_at = now;
  log_call(call, now);
}

std::string_view TrafficMonitor::api_of(const Call& call) { return protocol::api_info(call.api)->name; }

void TrafficMonitor::log_call(const Call& call, Instant now) {
  using enum protocol::ApiKey;
  const auto is_any = [&](std::initializer_list<protocol::ApiKey> apis) {
    return std::ranges::count(apis, static_cast<protocol::ApiKey>(call.api)) > 0;
  };
  const ClientActivity& client = *call.client;
  if (!note_.error.empty() || is_any({metadata, find_coordinator, offset_for_leader_epoch, init_producer_id, api_versions}))
    loops_.unproductive_request(client, api_of(call), note_.error, now);
  if (!client.source.is_known()) return;
  const std::string& detail = note_.detail.empty() ? call.detail : note_.detail;
  if (note_.error.empty() && detail.empty() &&
      is_any({fetch, heartbeat, consumer_group_heartbeat, share_fetch, share_group_heartbeat, api_versions, sasl_handshake,
              sasl_authenticate}))
    return;
  recorder_.add(call.connection, {call.sent, now, client.source.replica, client.source.incarnation, client.id(),
                                  call.broker.value(), std::string{api_of(call)}, detail, std::string{note_.error}});
}

void TrafficMonitor::count_records(const Call& call, TopicUse& topic, std::int64_t records, Instant now) {
  if (records == 0) return;
  topic.records += records;
  TrafficProfile& profile = profile_of(call);
  profile.first_record_at = profile.first_record_at.value_or(now);
  profile.last_record_at = now;
}

void TrafficMonitor::process_changed(const TrafficSource& source, ProcessChange change, Instant now) {
  SQUALL_ASSERT(source.is_known(), "only applications have known processes");
  processes_[source] = change;
  if (change == ProcessChange::stopping) keeps_up_since_.reset();  // the writes may end now
  recorder_.mark(now);
  for (auto& [key, client] : clients_) {
    if (change == ProcessChange::started && client.source.replica == source.replica) client.has_finished = false;
    if (client.source != source || client.has_ended()) continue;
    disturb(client, now);
    client.has_finished = change == ProcessChange::completed && client.state != ProcessChange::stopping;
    client.state = change;
    if (change == ProcessChange::resumed) client.resumed_at = now;
    reads_.process_changed(client, now);
  }
  std::vector<TrafficConnectionId> ended;
  for (const auto& [connection, link] : links_) {
    if (link.client->has_ended()) ended.push_back(connection);
  }
  for (const TrafficConnectionId connection : ended) closed(connection, now);
}

void TrafficMonitor::process_failed(const TrafficSource& source, FindingKind kind, std::string evidence, Instant now) {
  ClientActivity process;
  process.source = source;
  findings_.add(kind, process, 1, now, std::move(evidence), "");
}

void TrafficMonitor::sample(bool is_healthy, Instant now) {
  if (is_healthy != health_.is_healthy) recorder_.mark(now);
  if (!is_healthy || !health_.is_healthy) health_.last_fault_at = now;
  health_.is_healthy = is_healthy;
  reads_.sample(now);
  shares_.sample(now);
}

void TrafficMonitor::closed(TrafficConnectionId connection, Instant now) {
  const auto found = links_.find(connection);
  if (found == links_.end()) return;
  const Link& link = found->second;
  disturb(*link.client, now);
  for (const Call& call : link.calls) finish_call(call, nullptr, now);
  --link.client->connections;
  members_.disconnected(connection);
  transactions_.disconnected(connection);
  if (link.has_produced) {
    for (auto& [name, ledger] : ledgers_) ledger.disconnected(connection);
  }
  links_.erase(found);
}

void TrafficMonitor::disturb(ClientActivity& client, Instant now) {
  transactions_.check_all(now);
  members_.check_silence(client, now);
  client.disturbed_at = now;
}

bool TrafficMonitor::succeeded(const Call& call, std::string_view role, std::int16_t code, Instant now) {
  using enum protocol::ErrorCode;
  if (code == 0) return true;
  const protocol::ErrorCode error = protocol::error_from_wire(code);
  const bool is_commit = call.api == static_cast<std::int16_t>(protocol::ApiKey::offset_commit);
  const bool is_routine = error == member_id_required || (error == rebalance_in_progress && !is_commit);
  if (note_.error.empty()) note_.error = protocol::to_string(error);
  met_errors_.add(call.client->source.application, protocol::to_string(error), now);
  note_.has_failed = note_.has_failed || !is_routine;
  if (!is_routine) ++errors_[{role, protocol::to_string(error)}];
  disturb(*call.client, now);
  return false;
}

std::optional<NamedPartition> TrafficMonitor::partition_of(const std::string& name, Uuid id, std::int32_t index) const {
  if (!name.empty()) return NamedPartition{name, index};
  const auto found = topic_names_.find(id);
  if (found == topic_names_.end() || found->second.empty()) return std::nullopt;
  return NamedPartition{found->second, index};
}

void TrafficMonitor::observe(Call& call, const protocol::MetadataRequest& /*request*/) {
  on_response<protocol::MetadataRequest>(
      call, [this](const Call& finished, const protocol::MetadataResponse& response, Instant now) {
        for (const auto& topic : response.topics) {
          const protocol::ErrorCode error = protocol::error_from_wire(topic.error_code);
          if (topic.error_code != 0) met_errors_.add(finished.client->source.application, protocol::to_string(error), now);
          for (const auto& partition : topic.partitions) {
            if (partition.error_code != 0)
              met_errors_.add(finished.client->source.application,
                              protocol::to_string(protocol::error_from_wire(partition.error_code)), now);
          }
          const bool is_being_created = error == protocol::ErrorCode::leader_not_available && topic.partitions.empty();
          if (topic.name && (error == protocol::ErrorCode::unknown_topic_or_partition || is_being_created)) {
            profile_of(finished).topics_missing.insert(*topic.name);
            add_detail(finished, note_.detail, "{} does not exist", *topic.name);
          }
          if (topic.error_code != 0 || !topic.name || topic.topic_id.is_zero() || topic_names_.contains(topic.topic_id))
            continue;
          if (topic_ids_.contains(*topic.name)) topic_deleted(*topic.name);
          topic_names_[topic.topic_id] = *topic.name;
          topic_ids_[*topic.name] = topic.topic_id;
        }
        assign_known_topics();
      });
}

void TrafficMonitor::observe(Call& call, const protocol::CreateTopicsRequest& request) {
  for (const auto& topic : request.topics) {
    if (!request.validate_only && profile_of(call).topics_created.insert(topic.name).second) {
      RequestedTopic& wanted = profile_of(call).requested_topics[topic.name];
      wanted = {topic.num_partitions, topic.replication_factor};
      if (!topic.assignments.empty()) {
        wanted = {static_cast<std::int32_t>(topic.assignments.size()),
                  static_cast<std::int32_t>(topic.assignments.front().broker_ids.size())};
      }
      for (const auto& one : topic.configs) {
        if (one.value) wanted.config[one.name] = *one.value;
      }
    }
    const auto compacts = [](const auto& one) {
      return one.name == "cleanup.policy" && one.value.value_or("").contains("compact");
    };
    if (!request.validate_only && std::ranges::any_of(topic.configs, compacts))
      profile_of(call).topics_compacted.insert(topic.name);
    add_detail(call, call.detail, "{}", topic.name);
  }
  if (request.validate_only) return;
  on_response<protocol::CreateTopicsRequest>(
      call, [this](const Call& finished, const protocol::CreateTopicsResponse& response, Instant) {
        for (const auto& topic : response.topics) {
          const auto wanted = profile_of(finished).requested_topics.find(topic.name);
          if (wanted == profile_of(finished).requested_topics.end()) continue;
          if (topic.error_code == 0) wanted->second.has_succeeded = true;
          if (protocol::error_from_wire(topic.error_code) == protocol::ErrorCode::topic_already_exists)
            wanted->second.has_found_topic = true;
        }
      });
}

// The deletion may take effect at any time between the request and the response, and without a response too.
void TrafficMonitor::observe(Call& call, const protocol::DeleteTopicsRequest& request) {
  std::vector<std::string> topics = request.topic_names;
  for (const auto& topic : request.topics) {
    if (const auto known = partition_of(topic.name.value_or(""), topic.topic_id, 0)) topics.push_back(known->topic);
  }
  call.finish = [this, topics = std::move(topics)](const Call&, protocol::Reader*, Instant) {
    for (const std::string& topic : topics) topic_deleted(topic);
  };
}

void TrafficMonitor::topic_deleted(const std::string& topic) {
  for (auto entry = ledgers_.lower_bound({topic, INT32_MIN}); entry != ledgers_.end() && entry->first.topic == topic; ++entry) {
    entry->second.topic_deleted(transactions_.committed());
  }
  offsets_.topic_deleted(topic);
  reads_.topic_deleted(topic);
  transaction_use_.topic_deleted(topic);
}

}  // namespace squall::scenarios
