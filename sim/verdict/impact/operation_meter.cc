#include "sim/verdict/impact/operation_meter.h"

#include <algorithm>

namespace squall::scenarios {

Duration OperationMeter::longest_outage() const {
  const Instant now = clock_();
  Duration longest{};
  for (const auto& [subject, log] : closed_) longest = std::max(longest, log.longest);
  for (const Client& client : clients_) longest = std::max(longest, client.outages.longest(now));
  return longest;
}

std::map<std::string, OutageLog> OperationMeter::outages_by_subject() const {
  std::map<std::string, OutageLog> all = closed_;
  for (Client client : clients_) {
    client.outages.close(clock_());
    all[client.subject].merge(client.outages.log());
  }
  return all;
}

OperationImpact OperationMeter::impact() const {
  return {.workload = workload_,
          .operation = operation_,
          .failed = failed_,
          .outage = longest_outage(),
          .latency = latency_.summary()};
}

OperationTimer::OperationTimer(OperationMeter& meter, std::string subject, Duration linger)
    : meter_{&meter}, client_{meter.clients_.insert(meter.clients_.end(), {std::move(subject), WriteOutages{linger}})} {}

OperationTimer::~OperationTimer() {
  client_->outages.close(now());
  meter_->closed_[client_->subject].merge(client_->outages.log());
  meter_->clients_.erase(client_);
}

Instant OperationTimer::start_at(Instant began) {
  paused_ = {};
  client_->outages.sent(began);
  return began;
}

void OperationTimer::progressed() {
  client_->outages.acknowledged(now(), now());
  client_->outages.sent(now());
}

// The planned time is deducted first, because the open outage is compared with its bound during the pause.
void OperationTimer::pause(Duration planned, const std::function<void()>& sleep) {
  const Instant began = now();
  client_->outages.postpone(planned);
  sleep();
  client_->outages.postpone(now() - began - planned);
  paused_ += now() - began;
}

void OperationTimer::succeeded(Instant began) {
  const Instant at = now();
  meter_->latency_.add(at - began - paused_);
  client_->outages.acknowledged(at, at);
}

void OperationTimer::failed() {
  ++meter_->failed_;
  client_->outages.failed(now());
}

void OperationTimer::rejected() {
  ++meter_->failed_;
  client_->outages.acknowledged(now(), now());
}

void OperationTimer::ended() { client_->outages.withdrawn(now()); }

void OperationTimer::was_disconnected(Instant since) {
  client_->outages.sent(since);
  client_->outages.failed(now());
}

}  // namespace squall::scenarios
