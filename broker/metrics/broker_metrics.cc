#include "broker/metrics/broker_metrics.h"

#include <string>

#include "core/protocol/api.h"
#include "core/protocol/error_code.h"

namespace squall::broker {

std::string_view api_label(ApiSlot api) {
  if (api == consumer_fetch_slot) return "FetchConsumer";
  if (api == follower_fetch_slot) return "FetchFollower";
  const protocol::ApiInfo* const info = api < other_api_slot ? protocol::api_info(static_cast<std::int16_t>(api)) : nullptr;
  return info == nullptr ? "other" : info->name;
}

std::string_view error_label(std::int16_t code) { return protocol::to_string(protocol::error_from_wire(code)); }

BrokerMetrics::BrokerMetrics(runtime::Metrics& metrics)
    : errors{&metrics.counter("squall_broker_errors_total")},
      bytes_in{&metrics.counter("squall_broker_received_bytes_total")},
      bytes_out{&metrics.counter("squall_broker_sent_bytes_total")},
      records_bytes_in{&metrics.counter("squall_broker_produced_bytes_total")},
      records_bytes_out{&metrics.counter("squall_broker_fetched_bytes_total")},
      batches_in{&metrics.counter("squall_broker_produced_batches_total")},
      replication_bytes_out{&metrics.counter("squall_broker_replication_sent_bytes_total")},
      reassignment_bytes_out{&metrics.counter("squall_broker_reassignment_sent_bytes_total")},
      rejected{&metrics.counter("squall_broker_rejected_requests_total")},
      accepted{&metrics.counter("squall_broker_accepted_connections_total")},
      connections{&metrics.gauge("squall_broker_connections")},
      requests_waiting{&metrics.gauge("squall_broker_requests_in_purgatory")},
      request_memory{&metrics.gauge("squall_broker_request_memory_bytes")},
      pipeline_memory{&metrics.gauge("squall_broker_pipeline_memory_bytes")},
      pipelined_requests{&metrics.counter("squall_broker_pipelined_requests_total")},
      append_groups{&metrics.counter("squall_broker_append_groups_total")} {
  requests_.fill(&metrics.counter("squall_broker_requests_total{api=\"other\"}"));
}

void BrokerMetrics::add_api(runtime::Metrics& metrics, std::int16_t key) {
  const protocol::ApiInfo* info = protocol::api_info(key);
  std::string name{"squall_broker_requests_total{api=\""};
  name.append(info == nullptr ? "unknown" : info->name).append("\"}");
  requests_[api_slot_of(key)] = &metrics.counter(name);
}

void BrokerMetrics::count_error(ApiSlot api, std::int16_t code) {
  errors->add();
  ++errors_by_code_[{api, code}];
}

void BrokerMetrics::collect(runtime::MetricPage& page, bool is_broker) {
  if (is_broker) {
    for (const ApiSlot api : {api_slot_of(0), consumer_fetch_slot, follower_fetch_slot}) (void)histograms(api);
  }
  runtime::MetricPage::Family& phases = page.family("squall_broker_request_phase_seconds");
  for (ApiSlot api = 0; api < api_slot_count; ++api) {
    if (histograms_[api] == nullptr) continue;
    const RequestHistograms& times = *histograms_[api];
    const auto labels = runtime::Labels{}.with("api", api_label(api));
    page.family("squall_broker_request_seconds").add(labels, times.total);
    phases.add(labels.with("phase", "receive"), times.receive);
    phases.add(labels.with("phase", "queue"), times.queue);
    phases.add(labels.with("phase", "local"), times.local);
    phases.add(labels.with("phase", "remote"), times.remote);
    phases.add(labels.with("phase", "response_queue"), times.response_queue);
    phases.add(labels.with("phase", "send"), times.send);
  }
  for (const auto& [key, count] : errors_by_code_) {
    page.family("squall_broker_request_errors_total")
        .add(runtime::Labels{}.with("api", api_label(key.first)).with("error", error_label(key.second)), count);
  }
}

}  // namespace squall::broker
