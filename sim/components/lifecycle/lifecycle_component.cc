#include "sim/components/lifecycle/lifecycle_component.h"

#include "broker/control/lifecycle.h"
#include "core/protocol/messages/broker_heartbeat.h"
#include "core/protocol/messages/broker_registration.h"
#include "core/runtime/deadline.h"
#include "raft/metadata/image_builder.h"
#include "sim/components/node/simulated_node.h"

namespace squall::components {
namespace lifecycle_search {
namespace {

using namespace std::chrono_literals;
using protocol::ErrorCode;

// One broker process. Requests take 10 ms, and each operation applies 3 ms after the previous one.
class Process {
 public:
  Process(ComponentRun& run, runtime::World& world) : run_{run}, world_{world} {
    options_.node_id = NodeId{1};
    options_.incarnation = {1, 1};
    options_.rack = "a";
    options_.previous_epoch = 0;
    options_.log_dirs = online_ = {{5, 1}, {5, 2}, {5, 3}};
    options_.registration_timeout = 8s;
    options_.on_failure = [this](const std::string&) {
      has_ended_ = true;
      run_.expect(epoch_ < 0 && world_.now() >= started_ + 8s, "exit", "the broker exits without a registration timeout");
    };
    write_registration({1, 0}, {});
    lifecycle_.emplace(
        world,
        broker::LifecycleSurroundings{[this](const auto& request, Instant) { return handle(request); },
                                      [this](const auto& request, Instant deadline) { return handle(request, deadline); },
                                      [this] { return published_; },
                                      [this](Offset end, Instant) { return published_->end_offset >= end; }},
        options_);
    lifecycle_->start();
  }

  // Returns false after the last operation.
  bool apply_operations() {
    const Operation* operation = nullptr;
    while (!has_ended_) {
      operation = run_.next();
      if (operation == nullptr) break;
      apply(*operation);
      runtime::sleep_for(world_, 3ms);
      run_.result("{} in epoch {}", is_fenced_ ? "fenced" : "unfenced", epoch_);
      run_.expect_equal(lifecycle_->broker_epoch(), epoch_, "state", "broker epoch");
      run_.expect_equal(lifecycle_->is_fenced(), is_fenced_, "state", "fenced");
      run_.expect(has_ended_ || world_.now() <= last_request_ + 2'100ms, "request-due",
                  "no request within the heartbeat interval");
      run_.expect(has_ended_ || epoch_ >= 0 || world_.now() <= started_ + 9s, "exit", "the registration does not time out");
    }
    lifecycle_->stop();
    return operation != nullptr;
  }

 private:
  void apply(const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "wait") runtime::sleep_for(world_, operation.number("ms") * 1ms);
    if (name == "fail_requests") failures_ = operation.number("count");
    if (name == "upgrade") write(protocol::FeatureLevelRecord{"metadata.version", 29});
    if (name == "unregister" && registration(*latest_))
      write(protocol::UnregisterBrokerRecord{1, registration(*latest_)->epoch});
    if (name == "publish") {
      published_ = latest_;
      lifecycle_->metadata_changed(*published_);
      if (is_registered_ && has_own(*published_) && !published_->features.empty()) knows_upgrade_ = true;
    } else if (name == "ready") {
      is_ready_ = true;
      lifecycle_->set_ready();
    } else if (name == "fail_directory" && online_.size() > 1) {
      offline_.push_back(online_.back());
      online_.pop_back();
      lifecycle_->set_offline_log_dirs(offline_);
    } else if (name == "shut_down") {
      denials_ = operation.number("denials");
      may_stop_ = epoch_ < 0;
      is_stopping_ = !may_stop_;
      const bool stops = lifecycle_->begin_controlled_shutdown(world_.now() + 1s);
      run_.expect_equal(stops, may_stop_, "shutdown", "permission to stop");
      run_.result("{}", stops ? "stopped" : "timed_out");
      has_ended_ = true;
    }
  }

  static const raft::BrokerImage* registration(const raft::MetadataImage& image) { return image.brokers.get(NodeId{1}); }
  [[nodiscard]] bool has_own(const raft::MetadataImage& image) const {
    return registration(image) && registration(image)->epoch == epoch_;
  }

  void write(const protocol::MetadataRecord& record) {
    raft::ImageBuilder builder{*latest_};
    run_.expect(builder.replay(record, latest_->end_offset), "replay", "a valid record is rejected");
    latest_ = builder.finish(latest_->end_offset + 1);
  }

  void write_registration(Uuid incarnation, const std::vector<Uuid>& directories) {
    protocol::RegisterBrokerRecord record;
    record.broker_id = 1;
    record.incarnation_id = incarnation;
    record.broker_epoch = has_own(*latest_) ? epoch_ : latest_->end_offset.value();
    if (!latest_->features.empty()) record.log_dirs = directories;
    write(record);
  }

  bool reaches_controller() {
    last_request_ = world_.now();
    runtime::sleep_for(world_, 10ms);
    return --failures_ < 0;
  }

  broker::ControllerResult<protocol::BrokerRegistrationResponse> handle(const protocol::BrokerRegistrationRequest& request) {
    run_.expect(request.incarnation_id == options_.incarnation && request.log_dirs == online_ && request.rack == "a" &&
                    request.previous_broker_epoch == 0,
                "registration", "the registration has a wrong incarnation, directory, rack or previous epoch");
    run_.expect(!is_registered_ || knows_upgrade_, "registration", "the broker registers again without a reason");
    overdue_heartbeats_ = 0;
    if (!reaches_controller()) return std::unexpected{ErrorCode::request_timed_out};
    if (is_registered_) run_.result("registered_directories");
    if (!has_own(*latest_)) caught_up_at_ = end_of_time;
    write_registration(request.incarnation_id, request.log_dirs);
    is_registered_ = true;
    epoch_ = registration(*latest_)->epoch;
    return protocol::BrokerRegistrationResponse{.broker_epoch = epoch_};
  }

  broker::ControllerResult<protocol::BrokerHeartbeatResponse> handle(const protocol::BrokerHeartbeatRequest& request,
                                                                     Instant deadline) {
    const Instant now = world_.now();
    run_.expect(is_registered_ && request.broker_epoch == epoch_ && request.offline_log_dirs == offline_ &&
                    request.want_shut_down == is_stopping_ &&
                    request.current_metadata_offset + 1 == published_->end_offset.value() &&
                    deadline < now + options_.session_timeout,
                "heartbeat", "the heartbeat has a wrong epoch, offset, directory, shutdown flag or timeout");
    if (has_own(*published_)) caught_up_at_ = std::min(caught_up_at_, now);
    // The broker polls its metadata once per heartbeat interval here.
    const bool must_serve = is_ready_ && has_own(*published_) && now - 2'100ms > caught_up_at_;
    const bool may_serve = is_ready_ && request.current_metadata_offset >= epoch_;
    run_.expect(is_stopping_ && !is_fenced_ ? !request.want_fence
                : request.want_fence        ? !must_serve
                                            : may_serve,
                "heartbeat", "want_fence must not be {}", request.want_fence);
    if (knows_upgrade_ && has_own(*latest_) && registration(*latest_)->log_dirs.empty()) ++overdue_heartbeats_;
    run_.expect(overdue_heartbeats_ < 2, "registration", "the broker does not register its directories after the upgrade");
    if (!reaches_controller()) return std::unexpected{ErrorCode::not_controller};
    is_registered_ = has_own(*latest_);
    if (is_registered_ && request.want_shut_down) may_stop_ = --denials_ < 0;
    is_fenced_ = !is_registered_ || request.want_fence || may_stop_;
    return protocol::BrokerHeartbeatResponse{0, to_wire(is_registered_ ? ErrorCode::none : ErrorCode::stale_broker_epoch),
                                             may_serve, is_fenced_, may_stop_};
  }

  ComponentRun& run_;
  runtime::World& world_;
  broker::LifecycleOptions options_;
  std::shared_ptr<const raft::MetadataImage> latest_ = std::make_shared<const raft::MetadataImage>(), published_ = latest_;
  std::vector<Uuid> online_, offline_;
  Instant started_ = world_.now(), last_request_ = started_, caught_up_at_ = end_of_time;
  std::int64_t epoch_ = -1, failures_ = 0, denials_ = 0, overdue_heartbeats_ = 0;
  bool is_registered_ = false, is_ready_ = false, is_fenced_ = true, knows_upgrade_ = false;
  bool is_stopping_ = false, may_stop_ = false, has_ended_ = false;
  std::optional<broker::BrokerLifecycle> lifecycle_;
};

}  // namespace
}  // namespace lifecycle_search

const Component& lifecycle_component() {
  static const Component component{
      "lifecycle",
      "A broker's registration, heartbeats and controlled shutdown",
      {"settings", 1, "Each process starts in a cluster whose metadata.version has no directories", {}},
      {{"wait", 20, "Advance the clock", {number("ms", 1, 8'000)}},
       {"publish", 10, "Let the broker replay the metadata log"},
       {"ready", 6, "Finish log recovery"},
       {"fail_requests", 3, "Fail the next requests", {number("count", 1, 14, 40)}},
       {"upgrade", 2, "Raise metadata.version to one with directories"},
       {"unregister", 1, "Unregister the broker"},
       {"fail_directory", 2, "Fail a log directory"},
       {"shut_down", 2, "Request a controlled shutdown, and start a new process", {number("denials", 0, 12, 50)}}},
      [](ComponentRun& run) {
        SimulatedNode{run}.run([&](runtime::World& world) {
          while (lifecycle_search::Process{run, world}.apply_operations()) {
          }
        });
      }};
  return component;
}

}  // namespace squall::components
