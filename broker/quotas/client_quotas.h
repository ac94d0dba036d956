// Enforces the quotas of users and client ids on one node (KIP-13, 55, 124, 599). See docs/reference/quotas.md.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>

#include "broker/config/config.h"
#include "broker/network/api_table.h"
#include "broker/network/request_quotas.h"
#include "broker/quotas/quota_table.h"
#include "core/runtime/metric_page.h"

namespace squall::broker {

class ClientQuotas final : private RequestQuotas {
 public:
  ClientQuotas(runtime::World& world, const BrokerConfig& config);
  ClientQuotas(const ClientQuotas&) = delete;
  ClientQuotas& operator=(const ClientQuotas&) = delete;
  ~ClientQuotas() = default;

  // Both run `handler`, which may wait, and do not use `image` after it has started.
  // On a broker listener: byte rates and request time.
  Disposition serve_client(const raft::MetadataImage& image, RequestContext& context, const ApiHandler& handler);
  // On the active controller: mutations.
  Disposition serve_admin(const raft::MetadataImage& image, RequestContext& context, const ApiHandler& handler);

 private:
  struct Account {
    SampledUsage usage;
    MutationBucket bucket;
    std::uint64_t throttled_requests = 0;
    Duration throttled_time{};
    Instant used_at{};
  };
  // Valid until the next wait, or the next lookup.
  struct Charged {
    QuotaKind kind;
    QuotaRate rate;
    Account& account;
  };
  struct Totals {
    std::uint64_t requests = 0;
    Duration time{};
  };

  std::int64_t fetch_bytes_max(const RequestContext& context) override;
  bool charge_fetch(RequestContext& context, std::int64_t bytes) override;
  bool exceeds_mutations(RequestContext& context) override;
  void charge_mutations(RequestContext& context, std::int64_t partitions) override;

  [[nodiscard]] std::optional<AppliedQuota> quota_of(QuotaKind kind, const RequestContext& context) const;
  [[nodiscard]] std::optional<Charged> account_of(QuotaKind kind, const RequestContext& context);
  void forget_idle_accounts(Instant now);
  void count_throttle(const Charged& charged, Duration time);
  void collect(runtime::MetricPage& page) const;

  runtime::World& world_;
  QuotaWindow window_;
  QuotaWindow mutation_window_;
  QuotaTable client_table_;
  QuotaTable admin_table_;  // the controller's image may be ahead of the broker's
  std::map<std::tuple<QuotaKind, std::string, std::string>, Account, std::less<>> accounts_;
  Instant next_sweep_{};
  std::array<Totals, quota_kinds.size()> totals_{};
  std::shared_ptr<const runtime::Metrics::Collector> collector_;
};

// `prefix` is "quota" or "controller.quota".
[[nodiscard]] QuotaWindow quota_window(const BrokerConfig& config, std::string_view prefix);

}  // namespace squall::broker
