// The metrics of NodeTls.
#include <chrono>
#include <cstddef>
#include <string_view>

#include "broker/security/tls/node_tls.h"
#include "core/runtime/metric_page.h"

namespace squall::broker {
namespace {

void collect_handshakes(const runtime::TlsHandshakeCounts& counts, const runtime::Labels& labels, runtime::MetricPage& page) {
  page.family("squall_tls_handshakes_total").add(labels, counts.completed);
  for (std::size_t failure = 0; failure < counts.failed.size(); ++failure) {
    const std::string_view reason = to_string(static_cast<runtime::TlsFailure>(failure));
    page.family("squall_tls_handshake_failures_total").add(labels.with("reason", reason), counts.failed.at(failure));
  }
}

}  // namespace

void NodeTls::collect(runtime::MetricPage& page) const {
  for (const Listener& listener : listeners_) {
    const runtime::Labels labels = runtime::Labels{}.with("listener", listener.name);
    collect_handshakes(listener.context->connects(), labels.with("side", "client"), page);
    if (listener.accepts) {
      const runtime::Labels server = labels.with("side", "server");
      collect_handshakes(listener.context->accepts(), server, page);
      page.family("squall_tls_handshake_failures_total")
          .add(server.with("reason", "no-mapping-rule"), listener.unmapped_subjects);
      page.family("squall_tls_kernel_connections_total").add(labels, listener.kernel_connections);
    }
    page.family("squall_tls_reloads_total").add(labels, listener.reloads);
    page.family("squall_tls_reload_failing").add(labels, listener.reload_error.empty() ? 0 : 1);
    const auto& credentials = listener.context->credentials();
    if (!credentials || !credentials->certificate()) continue;
    const auto expiry = std::chrono::floor<std::chrono::seconds>(credentials->certificate()->not_after.time_since_epoch());
    page.family("squall_tls_certificate_expiry_time_seconds").add(labels, expiry.count());
  }
}

}  // namespace squall::broker
