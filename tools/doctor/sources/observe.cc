#include "tools/doctor/sources/observe.h"

#include <fmt/format.h>

#include <future>
#include <thread>
#include <utility>

#include "core/runtime/linux/clock.h"
#include "tools/doctor/sources/admin_sampler.h"
#include "tools/doctor/sources/endpoints.h"
#include "tools/doctor/sources/metrics_file.h"
#include "tools/doctor/sources/prometheus.h"

namespace squall::doctor {
namespace {

using SamplingClock = std::chrono::steady_clock;

TimeMs host_time_ms() { return to_ms(runtime::Clock::wall_now()); }

std::optional<std::string_view> source_options_error(const SourceOptions& options) {
  const bool is_live = !options.bootstrap_servers.empty() || !options.metrics_endpoints.empty();
  const bool has_prometheus = !options.prometheus.empty();
  if (options.metrics_file.empty() && !is_live && !has_prometheus) {
    return "name a source: --metrics FILE, --bootstrap-server HOST:PORT, --metrics-endpoint URL or --prometheus URL";
  }
  if (!options.metrics_file.empty() && (is_live || has_prometheus)) return "--metrics cannot be combined with another source";
  if (has_prometheus && !options.metrics_endpoints.empty()) return "use either --prometheus or --metrics-endpoint";
  if (!has_prometheus && !options.selectors.empty()) return "--selector needs --prometheus";
  if (!has_prometheus && options.metrics_file.empty() && options.end_ms) return "--end needs --prometheus or --metrics";
  const Duration interval = options.interval.value_or(default_sample_interval);
  const Duration timeout = options.timeout.value_or(default_request_timeout);
  if (options.end_ms && is_live) return "--end cannot be combined with --bootstrap-server, which shows only the present";
  constexpr std::chrono::milliseconds shortest{100};
  if (interval < shortest || timeout < shortest) return "--interval and --timeout must be at least 100ms";
  if (interval > std::chrono::hours{24} || timeout > std::chrono::hours{1}) {
    return "--interval must be at most 24h, and --timeout at most 1h";
  }
  if (options.range && *options.range < std::chrono::seconds{1}) return "--range must be at least 1s";
  return std::nullopt;
}

void append_blind_spots(const std::vector<BlindSpot>& spots, Observation& observation) {
  observation.blind_spots.insert(observation.blind_spots.end(), spots.begin(), spots.end());
}

}  // namespace

struct Sampler::State {
  SourceOptions options;
  std::optional<AdminSampler> admin;
  std::optional<EndpointScraper> endpoints;
  std::optional<PrometheusClient> prometheus;
  FailureLog admin_failures;
  SamplingClock::time_point next_admin_sample{};

  [[nodiscard]] std::expected<Observations, std::string> assemble(bool is_last_call);
  [[nodiscard]] Duration interval() const { return options.interval.value_or(default_sample_interval); }

  // Neither source waits for the other.
  void sample(Duration duration, SamplingGoal goal) {
    const SamplingClock::time_point end = SamplingClock::now() + duration;
    std::future<void> scraping = std::async(std::launch::async, [&] {
      if (endpoints) endpoints->scrape_until(end, goal);
    });
    const auto is_extended = [&] {
      return duration > Duration::zero() && scraping.wait_until(next_admin_sample) != std::future_status::ready;
    };
    next_admin_sample = std::max(next_admin_sample, SamplingClock::now());
    for (bool is_first = true; admin && (is_first || next_admin_sample <= end || is_extended()); is_first = false) {
      std::this_thread::sleep_until(next_admin_sample);  // allowed: sampling follows the host's clock
      const TimeMs now_ms = host_time_ms();
      admin_failures.add_round(now_ms, admin->sample());
      next_admin_sample = std::max(next_admin_sample + interval(), SamplingClock::now());
    }
    scraping.get();
  }

  // Adds the file or Prometheus to the scraped samples in `raw`.
  [[nodiscard]] std::expected<RawMetrics, std::string> read_metrics(RawMetrics raw, Observation& observation) const {
    if (!options.metrics_file.empty()) {
      const auto spots = read_metrics_file(options, raw);
      if (!spots) return std::unexpected{spots.error()};
      observation.sources.push_back(options.metrics_file);
      append_blind_spots(*spots, observation);
    } else if (prometheus) {
      const TimeMs end_ms = options.end_ms.value_or(host_time_ms());
      const auto spots = prometheus->read_cluster(
          {std::max<TimeMs>(end_ms - to_ms(options.range.value_or(std::chrono::minutes{15})), 0), end_ms}, raw);
      observation.sources.push_back(prometheus->shown_url());
      append_blind_spots(spots.value_or(std::vector<BlindSpot>{}), observation);
      if (!spots) {
        observation.blind_spots.push_back({"metrics from Prometheus at " + prometheus->shown_url(), spots.error()});
        raw = {};
      }
    } else if (endpoints) {
      std::ranges::move(endpoints->descriptions(), std::back_inserter(observation.sources));
      append_blind_spots(endpoints->blind_spots(), observation);
    }
    return raw;
  }
};

Sampler::Sampler(std::unique_ptr<State> state) : state_{std::move(state)} {}
Sampler::Sampler(Sampler&&) noexcept = default;
Sampler& Sampler::operator=(Sampler&&) noexcept = default;
Sampler::~Sampler() = default;

std::expected<Sampler, std::string> Sampler::create(const SourceOptions& options) {
  if (const auto error = source_options_error(options)) return std::unexpected{std::string{*error}};
  auto state = std::make_unique<State>();
  state->options = options;
  std::string error;
  const auto create_source = [&]<class Source>(bool is_named, std::optional<Source>& source) {
    if (!is_named) return;
    auto created = Source::create(options);
    if (created) {
      source = *std::move(created);
    } else {
      error = created.error();
    }
  };
  create_source(!options.bootstrap_servers.empty(), state->admin);
  create_source(!options.metrics_endpoints.empty(), state->endpoints);
  create_source(!options.prometheus.empty(), state->prometheus);
  if (!error.empty()) return std::unexpected{error};
  return Sampler{std::move(state)};
}

void Sampler::sample_for(Duration duration) { state_->sample(duration, SamplingGoal::duration); }

std::expected<void, std::string> Sampler::start() {
  state_->sample(Duration::zero(), SamplingGoal::first_success);
  // Reading Prometheus now would leave a gap in the samples of the admin API.
  if (state_->prometheus && state_->admin && state_->admin->history().latest()) return {};
  if (const auto first = observation(); !first) return std::unexpected{first.error()};
  return {};
}

void Sampler::drop_before(TimeMs time_ms) {
  state_->admin_failures.drop_before(time_ms);
  if (state_->endpoints) state_->endpoints->drop_before(time_ms);
  if (state_->admin) state_->admin->drop_before(time_ms);
}

std::expected<Observations, std::string> Sampler::observation() const& { return state_->assemble(false); }

std::expected<Observations, std::string> Sampler::observation() && { return state_->assemble(true); }

std::expected<Observations, std::string> Sampler::State::assemble(bool is_last_call) {
  Observation read{.sources = options.bootstrap_servers, .blind_spots = admin_failures.blind_spots()};
  ScrapedSource scraped = endpoints ? endpoints->samples(is_last_call) : ScrapedSource{};
  auto raw = read_metrics(std::move(scraped.samples), read);
  if (!raw) return std::unexpected{raw.error()};
  scraped.samples = *std::move(raw);
  const AdminHistory* history = admin && admin->history().latest() ? &admin->history() : nullptr;
  if (history == nullptr && !has_cluster_samples(scraped.samples)) {
    std::string error = options.metrics_file.empty() ? "no source could be read" : "the file has no usable samples";
    for (const BlindSpot& spot : read.blind_spots) error += fmt::format("; {}: {}", spot.what, spot.why);
    return std::unexpected{error};
  }
  auto all = combine_sources(std::move(scraped), history);
  if (!all) return all;
  append_blind_spots(all->whole.blind_spots, read);
  all->whole.sources = std::move(read.sources);
  all->whole.blind_spots = std::move(read.blind_spots);
  return all;
}

std::expected<Observations, std::string> observe(const SourceOptions& options) {
  auto sampler = Sampler::create(options);
  if (!sampler) return std::unexpected{sampler.error()};
  Sampler::State& state = *sampler->state_;
  if ((state.admin || state.endpoints) && options.duration >= state.interval()) {
    if (const auto started = sampler->start(); !started) return std::unexpected{started.error()};
    state.sample(options.duration, options.is_duration_fixed ? SamplingGoal::duration : SamplingGoal::trend);
  } else {
    sampler->sample_for(Duration::zero());
  }
  return std::move(*sampler).observation();
}

}  // namespace squall::doctor
