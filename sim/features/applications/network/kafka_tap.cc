#include "sim/features/applications/network/kafka_tap.h"

#include <optional>
#include <string>
#include <utility>

#include "sim/engine/cluster_run.h"
#include "sim/engine/credentials.h"
#include "sim/features/applications/network/client_credentials.h"
#include "sim/features/applications/network/tls_terminator.h"
#include "sim/features/applications/traffic/traffic_watch.h"
#include "sim/scenario/language/met_errors.h"

namespace squall::scenarios {
namespace {

class KafkaTap final : public RelayLayer {
 public:
  explicit KafkaTap(KafkaTapOptions options)
      : options_{std::move(options)},
        security_{options_.run.cluster.plan.security},
        conversation_{security_ ? &*security_ : nullptr} {
    const bool has_expired = options_.broker.certificate_expires.value_or(end_of_time) <= options_.run.cluster.now();
    if (options_.credentials != nullptr) tls_ = options_.credentials->accept(has_expired);
    if (!tls_) user_.emplace();
  }

  [[nodiscard]] bool is_ready() const override { return user_.has_value(); }

  [[nodiscard]] bool prepare(runtime::World& world, std::unique_ptr<runtime::Connection>& connection) override {
    return !security_ || start_simulated_tls(world, *security_, user_.value_or(""), connection);
  }

  void from_program(ByteRelay& relay, ByteView bytes) override {
    if (!tls_) return take_requests(relay, bytes);
    const TerminatedTls::Received received = tls_->receive(bytes);
    user_ = tls_->user();
    relay.to_program(tls_->take_output());
    if (received.mistake) options_.on_mistake(*received.mistake);
    if (received.has_ended && !user_) return relay.close(false);
    take_requests(relay, received.plain);
    if (received.has_ended) relay.input_ended();
  }

  void from_network(ByteRelay& relay, ByteView bytes) override {
    for (ByteView frame = responses_.next(bytes); !frame.empty() && relay.has_program(); frame = responses_.next(bytes)) {
      deliver(relay, frame);
    }
  }

  // A broker never closes only one direction.
  void network_ended(ByteRelay& relay) override {
    network_failed();
    if (tls_) {
      tls_->shut_down();
      relay.to_program(tls_->take_output());
    }
    relay.close(false);
  }

  void connect_failed() override { network_failed(); }

  void network_failed() override {
    if (options_.traffic != nullptr) options_.traffic->met_error(options_.source.application, met::disconnect);
  }

  void detached() override {
    tls_.reset();
    if (options_.traffic != nullptr) options_.traffic->closed(options_.connection);
  }

 private:
  void take_requests(ByteRelay& relay, ByteView bytes) {
    while (relay.has_program()) {
      const auto next = conversation_.next_request(bytes, options_.run.cluster.now());
      if (!next) {
        options_.on_mistake(next.error());
        return relay.close(false);
      }
      if (*next == nullptr) return;
      const FramedRequest& request = **next;
      report_mistake();
      if (request.is(protocol::ApiKey::produce)) options_.run.model.history.allow_outside_records();
      if (options_.traffic != nullptr && !request.is_token) {
        options_.traffic->request(options_.connection, options_.source, options_.broker.plan->id, request.frame());
      }
      relay.to_network(request.bytes, announce(RequestMoment::Kind::before_request, request, {}));
    }
  }

  void deliver(ByteRelay& relay, ByteView with_size) {
    const ByteView frame = with_size.subspan(protocol::frame_size_bytes);
    const KafkaConversation::RequestPointer request = conversation_.match(frame);
    report_mistake();
    if (request == nullptr || request->is_token) return send(relay, with_size);
    if (announce(RequestMoment::Kind::before_response, *request, frame)) relay.wait_for_fault();
    if (!relay.has_program()) return;
    if (const auto changed = with_loopback_addresses(request->frame(), frame, options_.addresses)) {
      send(relay, with_frame_size(*changed));
    } else {
      send(relay, with_size);
    }
    if (options_.traffic != nullptr) options_.traffic->response(options_.connection, frame);
    if (announce(RequestMoment::Kind::after_response, *request, frame)) relay.wait_for_fault();
  }

  void send(ByteRelay& relay, ByteView bytes) {
    if (!tls_) return relay.to_program(bytes);
    tls_->send(bytes);
    relay.to_program(tls_->take_output());
  }

  [[nodiscard]] bool announce(RequestMoment::Kind kind, const FramedRequest& request, ByteView response) const {
    return options_.on_moment && protocol::api_info(request.api_key) != nullptr &&
           options_.on_moment({kind, request.api_key, request.client_id, options_.broker.node, request.frame(), response});
  }

  void report_mistake() {
    if (const auto mistake = conversation_.take_mistake()) options_.on_mistake(*mistake);
  }

  KafkaTapOptions options_;
  const std::optional<SecuritySpec>& security_;
  KafkaConversation conversation_;
  protocol::FrameSplitter responses_;
  std::unique_ptr<TerminatedTls> tls_;
  std::optional<std::string> user_;  // of the client's certificate; unset during the handshake
};

}  // namespace

std::unique_ptr<RelayLayer> make_kafka_tap(KafkaTapOptions options) { return std::make_unique<KafkaTap>(std::move(options)); }

}  // namespace squall::scenarios
