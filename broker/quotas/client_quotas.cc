#include "broker/quotas/client_quotas.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/network/request_pipeline.h"
#include "core/base/reached.h"

namespace squall::broker {
namespace {

// Clients choose their ids, so the memory for them must be bounded.
constexpr std::size_t quota_accounts_max = 100'000;
constexpr std::size_t quota_client_id_bytes_max = 256;
constexpr std::size_t exported_quota_accounts_max = 200;

// Requests that only nodes send. The Fetch handler exempts followers itself.
bool is_exempt_from_quotas(const RequestContext& context) {
  constexpr std::int16_t add_partitions_to_txn = 24;
  constexpr std::int16_t first_between_brokers = 4;
  constexpr std::int16_t write_txn_markers = 27;
  return context.api_key == write_txn_markers ||
         (context.api_key == add_partitions_to_txn && context.version >= first_between_brokers);
}

void throttle_for(RequestContext& context, Duration time) {
  context.throttle = std::max(context.throttle, std::chrono::ceil<std::chrono::milliseconds>(time));
}

}  // namespace

QuotaWindow quota_window(const BrokerConfig& config, std::string_view prefix) {
  const std::int64_t samples = config.integer(fmt::format("{}.window.num", prefix));
  const std::int64_t seconds = config.integer(fmt::format("{}.window.size.seconds", prefix));
  constexpr std::int64_t seconds_max = std::int64_t{1} << 31;  // of the whole window, which must fit into a Duration
  return {std::min(samples, seconds_max / seconds), std::chrono::seconds{seconds}};
}

ClientQuotas::ClientQuotas(runtime::World& world, const BrokerConfig& config)
    : world_{world},
      window_{quota_window(config, "quota")},
      mutation_window_{quota_window(config, "controller.quota")},
      collector_{world.metrics().add_collector([this](runtime::MetricPage& page) { collect(page); })} {}

Disposition ClientQuotas::serve_admin(const raft::MetadataImage& image, RequestContext& context, const ApiHandler& handler) {
  admin_table_.follow(image);
  if (!image.quotas.empty()) context.quotas = this;
  return handler.handle(context);
}

// A request's own time is known only after its response is encoded, so it counts against the next request.
Disposition ClientQuotas::serve_client(const raft::MetadataImage& image, RequestContext& context, const ApiHandler& handler) {
  client_table_.follow(image);
  if (image.quotas.empty() || is_exempt_from_quotas(context)) return handler.handle(context);
  context.quotas = this;
  const Instant started = world_.now();
  const bool produces = context.api_key == protocol::ProduceRequest::api_key;
  if (const auto bytes = produces ? account_of(QuotaKind::produce, context) : std::nullopt) {
    bytes->account.usage.record(window_, started, static_cast<std::int64_t>(context.frame.size()));
    const Duration excess = bytes->account.usage.excess(window_, started, bytes->rate);
    throttle_for(context, excess);
    count_throttle(*bytes, excess);
  }
  const auto time = account_of(QuotaKind::request, context);
  if (!time) return handler.handle(context);
  const Duration excess = std::min(time->account.usage.excess(window_, started, time->rate), window_.sample);
  throttle_for(context, excess);
  // A pipelined request is validated and appended after its handler has returned, where its time could not be charged.
  if (produces && !context.pipeline->finish_earlier(context)) return Disposition::unanswered;
  Disposition disposition = handler.handle(context);
  if (disposition == Disposition::deferred) disposition = context.pipeline->await_response(context);
  if (const auto after = context.quotas != nullptr ? account_of(QuotaKind::request, context) : std::nullopt) {
    const Instant now = world_.now();
    after->account.usage.record(window_, now, (std::clamp(context.slot.parked_at, started, now) - started).count());
    count_throttle(*after, excess);
  }
  return disposition;
}

std::int64_t ClientQuotas::fetch_bytes_max(const RequestContext& context) {
  const auto quota = quota_of(QuotaKind::fetch, context);
  return quota ? std::max<std::int64_t>(quota->rate.units_in(window_.shortest()), 1) : INT64_MAX;
}

bool ClientQuotas::charge_fetch(RequestContext& context, std::int64_t bytes) {
  const auto charged = bytes > 0 ? account_of(QuotaKind::fetch, context) : std::nullopt;
  if (!charged) return true;
  const Instant now = world_.now();
  SampledUsage& usage = charged->account.usage;
  Duration excess = usage.excess(window_, now, charged->rate, bytes);
  // A batch that is larger than the window's allowance could otherwise never be read.
  const bool withholds = excess > Duration{} && usage.total(window_, now) > 0;
  // Withheld bytes do not count, so each retry within the padding would get the same excess, however short.
  constexpr Duration retry_pause = std::chrono::milliseconds{100};
  if (withholds) excess = std::max(excess, std::min(usage.padding(window_, now), retry_pause));
  throttle_for(context, excess);
  count_throttle(*charged, excess);
  if (withholds) return false;
  usage.record(window_, now, bytes);
  return true;
}

bool ClientQuotas::exceeds_mutations(RequestContext& context) {
  const auto charged = account_of(QuotaKind::mutation, context);
  const Duration excess = charged ? charged->account.bucket.excess(mutation_window_, world_.now(), charged->rate) : Duration{};
  if (charged && context.throttle.count() == 0) count_throttle(*charged, excess);
  throttle_for(context, excess);
  return excess > Duration{};
}

void ClientQuotas::charge_mutations(RequestContext& context, std::int64_t partitions) {
  if (const auto charged = account_of(QuotaKind::mutation, context)) {
    charged->account.bucket.take(mutation_window_, world_.now(), charged->rate, partitions);
  }
}

std::optional<AppliedQuota> ClientQuotas::quota_of(QuotaKind kind, const RequestContext& context) const {
  return (kind == QuotaKind::mutation ? admin_table_ : client_table_).find(kind, context.principal.name, context.client_id);
}

std::optional<ClientQuotas::Charged> ClientQuotas::account_of(QuotaKind kind, const RequestContext& context) {
  const auto quota = quota_of(kind, context);
  if (!quota) return std::nullopt;
  const Instant now = world_.now();
  if (now >= next_sweep_) forget_idle_accounts(now);
  std::string_view client_id = quota->client_id.substr(0, quota_client_id_bytes_max);
  auto found = accounts_.find(std::tuple{kind, quota->user, client_id});
  if (found == accounts_.end()) {
    if (accounts_.size() >= quota_accounts_max) client_id = {};
    found = accounts_.try_emplace({kind, std::string{quota->user}, std::string{client_id}}).first;
  }
  found->second.used_at = now;
  return Charged{kind, quota->rate, found->second};
}

// An account is kept for some minutes after its window has emptied, so that a scrape still sees it.
void ClientQuotas::forget_idle_accounts(Instant now) {
  constexpr Duration kept = std::chrono::minutes{5};
  next_sweep_ = now + std::chrono::seconds{10};
  const Duration idle = accounts_.size() > quota_accounts_max / 2 ? window_.whole() : window_.whole() + kept;
  std::erase_if(accounts_,
                [&](const auto& entry) { return now - entry.second.used_at >= idle && entry.second.bucket.is_full(now); });
}

void ClientQuotas::count_throttle(const Charged& charged, Duration time) {
  if (time == Duration{}) return;
  reached<"quotas: a client is throttled">();
  ++charged.account.throttled_requests;
  charged.account.throttled_time += time;
  Totals& totals = totals_.at(std::to_underlying(charged.kind));
  ++totals.requests;
  totals.time += time;
}

void ClientQuotas::collect(runtime::MetricPage& page) const {
  for (const QuotaKind kind : quota_kinds) {
    const runtime::Labels labels = runtime::Labels{}.with("quota", quota_key(kind));
    page.family("squall_quota_throttled_requests_total").add(labels, totals_.at(std::to_underlying(kind)).requests);
    page.family("squall_quota_throttle_seconds_total").add(labels, totals_.at(std::to_underlying(kind)).time);
  }
  std::size_t exported = 0;
  for (const auto& [key, account] : accounts_) {
    if (account.throttled_requests == 0) continue;
    if (++exported > exported_quota_accounts_max) break;
    const auto& [kind, user, client_id] = key;
    page.family("squall_quota_client_throttle_seconds_total")
        .add(runtime::Labels{}.with("quota", quota_key(kind)).with("user", user).with("client", client_id),
             account.throttled_time);
  }
}

}  // namespace squall::broker
