// A share consumer that behaves like Kafka's Java client. It reports every request and response to the group's histories.
//
// One fiber sends heartbeats, one keeps the metadata fresh, and one for each broker runs the share session there. A fetch goes
// to every leader while the application polls and nothing is buffered. Records that arrive later wait in the buffer, with their
// locks running.
#pragma once

#include <deque>
#include <map>
#include <vector>

#include "core/client/cluster.h"
#include "core/client/fetch_view.h"
#include "core/protocol/messages/share_fetch.h"
#include "core/runtime/task.h"
#include "sim/engine/cluster.h"
#include "sim/features/share/share_group.h"
#include "sim/model/observations.h"

namespace squall::scenarios::share {

struct Delivery {
  client::TopicPartition partition;
  Uuid topic_id;
  Acquisition acquisition;
  std::vector<ObservedRecord> records{};
  Duration lock_duration{};
  bool is_corrupt = false;
};

class ShareConsumer final : public client::FetchView {
 public:
  struct Callbacks {
    std::function<void(const client::TopicPartition&, ByteView value, ObservedRecord&)> identify;
    std::function<void(const client::Error&)> on_error;
    std::function<bool()> loses_response;
  };

  ShareConsumer(Cluster& cluster, ShareGroup& group, ClientNode& node, runtime::World& world, Callbacks callbacks);
  // Does not leave the group.
  ~ShareConsumer() override;
  ShareConsumer(const ShareConsumer&) = delete;
  ShareConsumer(ShareConsumer&&) = delete;
  ShareConsumer& operator=(const ShareConsumer&) = delete;
  ShareConsumer& operator=(ShareConsumer&&) = delete;

  // May wait. Sends the acknowledgements so far, and returns whole deliveries.
  [[nodiscard]] std::vector<Delivery> poll(Instant deadline);
  // `verdicts` has one entry for each offset of the delivery.
  void acknowledge(const Delivery& delivery, std::vector<Verdict> verdicts);
  // May wait, until all acknowledgements have a result.
  void commit(Instant deadline);
  // May wait. Closes the sessions, and leaves the group.
  void close(Instant deadline);

  void visit_fetch_states(const client::FetchStateVisitor& visit) const override;
  [[nodiscard]] std::optional<client::RequestState> request_state(const client::TopicPartition& partition) const override;
  [[nodiscard]] const client::Cluster& cluster() const override { return brokers_; }

 private:
  using WirePartition = std::pair<Uuid, std::int32_t>;

  struct Acknowledgement {
    client::TopicPartition partition;
    Uuid topic_id;
    Acquisition acquisition;
    std::vector<Verdict> verdicts;
    Duration lock_duration{};
  };

  struct Assigned {
    client::TopicPartition name;
    std::uint64_t responses = 0;
    protocol::ErrorCode error{};
    std::uint32_t errors = 0;
  };

  // The session with one broker.
  struct Link {
    NodeId broker;
    std::shared_ptr<client::Connection> connection{};
    std::shared_ptr<SessionLife> session{};  // null: the next request opens one
    std::int32_t epoch = 0;
    std::map<WirePartition, client::TopicPartition> partitions{};  // that the broker's session has
    std::vector<Acknowledgement> queued{};
    bool must_flush = false;
    bool is_acknowledging = false;
    client::RequestState::Stage stage = client::RequestState::Stage::ready;
  };

  // ---- share_consumer.cc ----
  void heartbeat();
  void follow_metadata();
  void resolve_assignment();
  [[nodiscard]] NodeId leader_of(const client::TopicPartition& partition) const;

  // ---- share_session.cc ----
  void run_link(Link& link);
  [[nodiscard]] bool wants_fetch(const Link& link) const;
  // These return false if the link should back off.
  [[nodiscard]] bool exchange(Link& link);
  [[nodiscard]] bool fetch(Link& link);
  [[nodiscard]] bool send_acknowledgements(Link& link, bool closes);
  template <class Request>
  [[nodiscard]] std::vector<Acknowledgement> add_acknowledgements(Link& link, Request& request);
  template <class Request>
  [[nodiscard]] std::optional<typename Request::Response> call(Link& link, Request& request, client::ResponseBody& body);
  void settle(const std::vector<Acknowledgement>& sent, const std::map<WirePartition, std::int16_t>& errors, Instant asked);
  void receive(const Delivery& common, const protocol::ShareFetchResponse::PartitionData& data);
  void note_error(const WirePartition& partition, std::int16_t code, NodeId leader, LeaderEpoch epoch);
  void end_session(Link& link);

  Cluster& cluster_;
  ShareGroup& group_;
  ClientNode& node_;
  runtime::World& world_;
  const WorkloadPlan& plan_;
  Callbacks callbacks_;
  client::Cluster brokers_;
  std::string member_id_;
  std::int32_t member_epoch_ = 0;
  std::vector<WirePartition> target_;           // from the coordinator
  std::map<WirePartition, Assigned> assigned_;  // those of them that the metadata has
  std::deque<Delivery> buffer_;
  bool is_polling_ = false;
  bool is_closing_ = false;
  protocol::Compressor compressor_;
  runtime::WaitQueue changed_{world_};
  std::map<NodeId, Link> links_;
  // Last, so that they end first.
  runtime::Task<void> heartbeats_;
  runtime::Task<void> metadata_;
  std::vector<runtime::Task<void>> link_tasks_;
};

}  // namespace squall::scenarios::share
