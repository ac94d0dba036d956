// Derives findings and impact from the Kafka traffic of outside clients. It only observes, and does no I/O.
//
// Frames lack their 4-byte size. They may be malformed: a frame that cannot be decoded is ignored. Time must not go back.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "core/base/uuid.h"
#include "core/protocol/compression.h"
#include "core/protocol/reader.h"
#include "sim/features/applications/traffic/client_loops.h"
#include "sim/features/applications/traffic/group_members.h"
#include "sim/features/applications/traffic/group_offsets.h"
#include "sim/features/applications/traffic/met_errors_log.h"
#include "sim/features/applications/traffic/open_transactions.h"
#include "sim/features/applications/traffic/read_progress.h"
#include "sim/features/applications/traffic/request_recorder.h"
#include "sim/features/applications/traffic/share_progress.h"
#include "sim/features/applications/traffic/traffic_watch.h"
#include "sim/features/applications/traffic/transaction_use.h"
#include "sim/features/applications/traffic/write_ledger.h"
#include "sim/features/applications/traffic/write_progress.h"

namespace squall::protocol {
struct AddOffsetsToTxnRequest;
struct AddPartitionsToTxnRequest;
struct ConsumerGroupHeartbeatRequest;
struct CreateTopicsRequest;
struct DeleteTopicsRequest;
struct EndTxnRequest;
struct FetchRequest;
struct FetchResponse;
struct HeartbeatRequest;
struct InitProducerIdRequest;
struct JoinGroupRequest;
struct LeaveGroupRequest;
struct ListOffsetsRequest;
struct MetadataRequest;
struct OffsetCommitRequest;
struct OffsetFetchRequest;
struct OffsetForLeaderEpochRequest;
struct ProduceRequest;
struct ShareAcknowledgeRequest;
struct ShareFetchRequest;
struct ShareFetchResponse;
struct ShareGroupHeartbeatRequest;
struct SyncGroupRequest;
struct TxnOffsetCommitRequest;
}  // namespace squall::protocol

namespace squall::scenarios {

class TrafficMonitor {
 public:
  TrafficMonitor() = default;
  TrafficMonitor(const TrafficMonitor&) = delete;
  TrafficMonitor& operator=(const TrafficMonitor&) = delete;

  // The client has sent the request, which may never reach the broker.
  void request(TrafficConnectionId connection, const TrafficSource& source, NodeId broker, ByteView frame, Instant now);
  // The client has received the response.
  void response(TrafficConnectionId connection, ByteView frame, Instant now);
  void closed(TrafficConnectionId connection, Instant now);
  // The end of a process closes its connections.
  void process_changed(const TrafficSource& source, ProcessChange change, Instant now);
  // `kind` is about the process, such as `crashed` or `killed_by_probe`.
  void process_failed(const TrafficSource& source, FindingKind kind, std::string evidence, Instant now);

  // Call about every 100 ms. See HealthyPeriod.
  void sample(bool is_healthy, Instant now);
  // For the ends of the logs.
  [[nodiscard]] ReadProgress& reads() { return reads_; }
  [[nodiscard]] const OpenTransactions& transactions() const { return transactions_; }
  [[nodiscard]] bool has_clients() const { return !clients_.empty(); }
  [[nodiscard]] std::vector<OffsetEvent> offset_events() const;
  [[nodiscard]] TrafficProgress progress(Instant now);
  [[nodiscard]] bool is_stalled(Instant now) const;
  // Ignores the records and requests that are younger than `tolerance`.
  [[nodiscard]] std::vector<PendingWork> pending_work(Duration tolerance, Instant now) const;
  [[nodiscard]] ActivityLog& activities() { return activities_; }
  [[nodiscard]] MetErrorsLog& met_errors() { return met_errors_; }
  void topic_deleted(const std::string& topic);
  void set_silences(std::vector<Silence> silences) { silences_ = std::move(silences); }

  // May be called at any time. Without `logs`, loss and duplicates are lower bounds.
  [[nodiscard]] ApplicationReport report(const FinalLogReader& logs, Instant now) const;

 private:
  // A request that waits for its response.
  struct Call {
    TrafficConnectionId connection = 0;
    NodeId broker = no_node;
    ClientActivity* client = nullptr;
    std::int16_t api = 0;
    std::int16_t version = 0;
    std::int32_t correlation_id = 0;
    Instant sent{};
    Instant deadline{};  // a later response is slow
    bool has_response = true;
    // Called once. The reader is at the response's body, or null if no response arrived.
    std::function<void(const Call&, protocol::Reader*, Instant)> finish{};
    std::string detail{};  // for the request log
  };

  struct Link {
    ClientActivity* client = nullptr;
    std::deque<Call> calls;
    std::map<NamedPartition, std::int64_t> fetch_offsets;  // of the fetch session (KIP-227)
    bool has_produced = false;
    bool joined_as_consumer = true;  // Kafka Connect's assignments have another format
  };

  // The request log's view of the response that is being read.
  struct ResponseNote {
    std::string detail;
    std::string_view error;
    bool has_failed = false;  // with an error that not every rebalance has
  };

  // Passes the response to `handle(call, response, now)`, unless it is missing or malformed.
  template <class Request, class Handler>
  static void on_response(Call& call, Handler handle) {
    call.finish = [handle = std::move(handle)](const Call& finished, protocol::Reader* reader, Instant now) {
      typename Request::Response response;
      if (reader != nullptr && decode(*reader, finished.version, response)) handle(finished, response, now);
    };
  }

  template <class Request>
  void read(Call& call, protocol::Reader& reader) {
    Request request;
    const bool is_known = call.version >= Request::version_min && call.version <= Request::version_max;
    if (is_known && decode(reader, call.version, request)) observe(call, request);
  }

  // traffic_monitor.cc
  void observe(Call& call, const protocol::MetadataRequest& request);
  void observe(Call& call, const protocol::DeleteTopicsRequest& request);
  void observe(Call& call, const protocol::CreateTopicsRequest& request);
  void note_login(Call& call, ByteView body, Instant now);
  // Empty for a topic id that no Metadata response has named.
  [[nodiscard]] std::optional<NamedPartition> partition_of(const std::string& name, Uuid id, std::int32_t index) const;
  void disturb(ClientActivity& client, Instant now);
  // Counts an error, and returns true if `code` is none. `role` is "producer" or "consumer".
  bool succeeded(const Call& call, std::string_view role, std::int16_t code, Instant now);
  void finish_call(const Call& call, protocol::Reader* reader, Instant now);
  void log_call(const Call& call, Instant now);
  // Adds an item to the detail of a logged request. Only applications have a log.
  template <class... Arguments>
  static void add_detail(const Call& call, std::string& detail, fmt::format_string<const Arguments&...> text,
                         const Arguments&... arguments) {
    constexpr std::size_t size_max = 160;
    if (!call.client->source.is_known() || detail.size() > size_max) return;
    if (!detail.empty()) detail += ", ";
    detail += fmt::format(text, arguments...);
    if (detail.size() > size_max) detail = detail.substr(0, size_max) + "...";
  }
  [[nodiscard]] static std::string_view api_of(const Call& call);
  [[nodiscard]] TrafficProfile& profile_of(const Call& call) { return profiles_[call.client->source.application]; }
  void count_records(const Call& call, TopicUse& topic, std::int64_t records, Instant now);

  // traffic_summary.cc
  void add_clients(ApplicationReport& report) const;
  void add_silences(FindingLog& findings) const;
  void add_latencies(Impact& impact) const;

  // traffic_producers.cc
  [[nodiscard]] bool read_producer_request(Call& call, protocol::Reader& reader);
  void observe(Call& call, const protocol::ProduceRequest& request);
  void observe(Call& call, const protocol::InitProducerIdRequest& request);
  void observe(Call& call, const protocol::AddPartitionsToTxnRequest& request);
  void observe(Call& call, const protocol::AddOffsetsToTxnRequest& request);
  void observe(Call& call, const protocol::EndTxnRequest& request);
  [[nodiscard]] bool read_records(ByteView records, SentBatch& into);
  void count_acknowledged(const Call& call, const NamedPartition& partition, std::int16_t acks,
                          const WriteLedger::Acknowledged& acknowledged, Instant now);
  // The transaction is aborted, and so are its offsets.
  void discard_staged_commits(const std::string& id);
  // Like `succeeded`, for a request to the transaction coordinator.
  bool transaction_step_succeeded(const Call& call, std::int16_t code, Instant now);

  // traffic_consumers.cc
  [[nodiscard]] bool read_consumer_request(Call& call, protocol::Reader& reader);
  void observe(Call& call, const protocol::FetchRequest& request);
  void observe(Call& call, const protocol::ListOffsetsRequest& request);
  void observe(Call& call, const protocol::OffsetCommitRequest& request);
  void observe(Call& call, const protocol::TxnOffsetCommitRequest& request);
  void observe(Call& call, const protocol::JoinGroupRequest& request);
  void observe(Call& call, const protocol::SyncGroupRequest& request);
  void observe(Call& call, const protocol::HeartbeatRequest& request);
  void observe(Call& call, const protocol::LeaveGroupRequest& request);
  void observe(Call& call, const protocol::ConsumerGroupHeartbeatRequest& request);
  template <class Request>
  void observe_commit(Call& call, const Request& request, const std::optional<std::string>& transactional_id);
  void fetched(const Call& call, const protocol::FetchResponse& response, bool reads_committed, Instant now);
  void observe(Call& call, const protocol::OffsetFetchRequest& request);
  void observe(Call& call, const protocol::OffsetForLeaderEpochRequest& request);
  [[nodiscard]] ReadProgress::Delivery read_delivery(const Call& call, const NamedPartition& partition, ByteView records,
                                                     bool reads_committed, Instant now);
  void commit_took_effect(const Call& call, const GroupOffsets::Commit& commit, Instant now);
  void joining(Call& call, const std::string& group, const GroupUse& use);
  // Returns the event's key.
  std::size_t add_offset_event(OffsetEvent event);
  void assign_known_topics();

  // traffic_shares.cc
  [[nodiscard]] bool read_share_request(Call& call, protocol::Reader& reader);
  void observe(Call& call, const protocol::ShareGroupHeartbeatRequest& request);
  void observe(Call& call, const protocol::ShareAcknowledgeRequest& request);
  void observe(Call& call, const protocol::ShareFetchRequest& request);
  template <class Request>
  void observe_acknowledgements(Call& call, const Request& request);
  void share_fetched(const Call& call, const std::string& group, const protocol::ShareFetchResponse& response, Instant now);

  // An assignment of the consumer protocol may name a topic id before any Metadata response has.
  struct UnnamedAssignment {
    GroupMemberName name;
    const ClientActivity* client = nullptr;
    Instant at{};
  };

  FindingLog findings_;
  GroupOffsets offsets_{findings_};
  OutsideMembers members_{findings_};
  OpenTransactions transactions_{findings_};
  std::map<NamedPartition, WriteLedger> ledgers_;
  HealthyPeriod health_;
  ReadProgress reads_{health_};
  ShareProgress shares_{health_, reads_};
  WriteProgress writes_;
  ActivityLog activities_;
  std::vector<Silence> silences_;
  ClientLoops loops_{findings_};
  TransactionUse transaction_use_;
  RequestRecorder recorder_;
  ResponseNote note_;
  std::map<std::size_t, OffsetEvent> offset_events_;
  std::size_t last_offset_event_ = 0;
  std::optional<Instant> keeps_up_since_;
  std::map<std::string, TrafficProfile> profiles_;                           // by application
  std::map<std::string, std::vector<GroupOffsets::Commit>> staged_commits_;  // by transactional id
  std::set<std::string> committing_;  // the transactional ids whose commit has no response yet
  std::map<TrafficSource, ProcessChange> processes_;
  std::map<ClientKey, ClientActivity> clients_;
  std::map<TrafficConnectionId, Link> links_;
  std::map<Uuid, std::string> topic_names_;
  std::map<std::string, Uuid> topic_ids_;
  std::map<std::tuple<Uuid, std::int32_t, std::string>, UnnamedAssignment> unnamed_;  // by topic id, partition and group
  MetErrorsLog met_errors_;
  std::map<std::pair<std::string_view, std::string_view>, std::int64_t> errors_;  // by role and name
  std::map<bool, std::map<Duration, std::int64_t>> latencies_;  // records by whether acks is "all", and by rounded latency
  std::map<NodeId, Load> broker_load_;
  protocol::Compressor compressor_;
  ByteBuffer scratch_;
};

}  // namespace squall::scenarios
