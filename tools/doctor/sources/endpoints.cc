#include "tools/doctor/sources/endpoints.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <future>
#include <set>
#include <thread>

#include "core/runtime/linux/clock.h"
#include "core/runtime/linux/descriptor_budget.h"
#include "tools/doctor/model/units.h"
#include "tools/doctor/sources/failure_log.h"
#include "tools/doctor/sources/http_client.h"
#include "tools/doctor/sources/sample_grid.h"
#include "tools/doctor/sources/scrape_pace.h"

namespace squall::doctor {
namespace {

constexpr std::size_t scrape_bytes_max = std::size_t{128} << 20;
constexpr std::size_t scrapes_for_trend = 4;
constexpr std::chrono::minutes scrape_extension_max{5};

struct FinishedScrape {
  HttpResult response;  // with the status 200
  HttpCredentials credentials{};
  Duration time{};
};

FinishedScrape run_scrape(const std::stop_token& stop, const HttpUrl& url, const HttpAccessOptions& access,
                          const HttpLimits& limits) {
  block_signals_of_thread();
  const auto credentials = load_http_credentials(access, "--metrics-endpoint", url);
  if (!credentials) return {std::unexpected{HttpError{credentials.error()}}};
  const auto start = std::chrono::steady_clock::now();
  HttpResult response = HttpServerClient{}.get(url, *credentials, limits, stop);
  if (response && response->status != 200)
    return {std::unexpected{HttpError{credentials->describe_status(response->status, response->body)}}};
  return {std::move(response), *credentials, std::chrono::steady_clock::now() - start};
}

std::expected<void, std::string> store_scrape(const FinishedScrape& scrape, const std::string& instance, TimeMs time_ms,
                                              RawMetrics& into) {
  if (!scrape.response) return std::unexpected{scrape.response.error().message};
  const std::string& body = scrape.response->body;
  RawMetricsSink sink{into, instance, time_ms};
  ExpositionParser parser{sink};
  const auto fed = parser.feed(body);
  const auto summary = fed ? parser.finish() : std::unexpected{fed.error()};
  if (!summary) {
    // The parser's excerpt could end in the middle of a secret.
    const bool has_secret = scrape.credentials.without_secrets(body) != body;
    return std::unexpected{fmt::format("invalid metrics text at line {}{}", summary.error().line,
                                       has_secret ? "" : ": " + summary.error().message)};
  }
  if (summary->truncation) return std::unexpected{"the response is truncated: " + summary->truncation->message};
  if (!sink.found_cluster() && !sink.found_host())
    return std::unexpected{"it exports no metrics of Squall, Kafka's JMX exporter, kafka_exporter, kminion or node_exporter"};
  return {};
}

}  // namespace

struct EndpointScraper::Endpoint {
  HttpUrl url;
  std::string instance;
  ScrapePace pace;
  FailureLog failures{};
  bool is_failing = false;
  std::vector<TimeMs> times_ms{};  // of the finished scrapes

  // The latest request.
  Clock::time_point started{};
  std::vector<TimeMs> ticks_ms{};  // its start, and the later ticks that it has missed
  std::future<FinishedScrape> pending{};
  std::jthread thread{};

  [[nodiscard]] bool is_awaited() const { return pending.valid() && !is_failing; }
  [[nodiscard]] bool is_slow() const { return pace.is_slow() && !is_failing; }
};

std::expected<EndpointScraper, std::string> EndpointScraper::create(const SourceOptions& options) {
  runtime::raise_descriptor_limit();  // libcurl needs several descriptors for each endpoint
  EndpointScraper scraper;
  scraper.access_ = options.endpoint_access;
  scraper.interval_ = options.interval.value_or(default_sample_interval);
  scraper.connect_timeout_ = options.timeout.value_or(default_request_timeout);
  scraper.scrapes_once_ = options.is_duration_fixed && options.duration < scraper.interval_;
  std::set<std::string> instances;
  for (std::string_view text : options.metrics_endpoints) {
    std::int32_t id = -1;
    const auto id_length =
        static_cast<std::size_t>(std::from_chars(text.data(), text.data() + text.size(), id).ptr - text.data());
    const bool has_id = id >= 0 && text.substr(id_length).starts_with('=');
    auto url = HttpUrl::parse(has_id ? text.substr(id_length + 1) : text);
    if (!url) return std::unexpected{fmt::format("--metrics-endpoint number {}: {}", instances.size() + 1, url.error())};
    if (url->target.empty()) url->target = "/metrics";
    const bool is_usual_path = url->target == "/metrics" || url->target == "/";
    const std::string instance = url->authority() + (is_usual_path ? "" : url->target.substr(0, url->target.find('?')));
    if (!instances.insert(instance).second)
      return std::unexpected{fmt::format("--metrics-endpoint: {} is given twice", instance)};
    if (has_id && !scraper.named_instances_.emplace(NodeId{id}, instance).second) {
      return std::unexpected{fmt::format("--metrics-endpoint: node {} is given twice", id)};
    }
    if (const auto loaded = load_http_credentials(scraper.access_, "--metrics-endpoint", *url); !loaded)
      return std::unexpected{loaded.error()};
    scraper.endpoints_.push_back(
        std::make_shared<Endpoint>(Endpoint{*std::move(url), instance, {options.interval, options.timeout}}));
  }
  return scraper;
}

const EndpointScraper::Endpoint& EndpointScraper::slowest() const {
  return **std::ranges::max_element(endpoints_, {},
                                    [](const auto& one) { return std::pair{one->is_slow(), one->pace.interval()}; });
}

bool EndpointScraper::lacks_trend() const {
  return std::ranges::any_of(endpoints_, [](const auto& one) {
    return one->is_slow() && one->times_ms.size() + (one->pending.valid() ? 1U : 0U) < scrapes_for_trend;
  });
}

void EndpointScraper::start_scrapes(Clock::time_point tick, bool with_slow_ones) {
  const TimeMs now_ms = to_ms(runtime::Clock::wall_now());
  const bool are_slow_ones_due = with_slow_ones && tick >= slowest().started + slowest().pace.interval();
  for (const auto& one : endpoints_) {
    const bool is_due = !one->is_slow() || are_slow_ones_due;
    if (one->pending.valid() || !is_due) {
      if (one->pending.valid()) one->ticks_ms.push_back(now_ms);
      if (one->is_failing) samples_.scrapes.add("up", {{"instance", one->instance}}, now_ms, 0);
      continue;
    }
    const HttpLimits limits{.connect_timeout = std::chrono::milliseconds{to_ms(connect_timeout_)},
                            .timeout = std::chrono::milliseconds{to_ms(one->pace.timeout())},
                            .body_bytes_max = scrape_bytes_max};
    std::packaged_task task{run_scrape};
    one->started = tick;
    one->ticks_ms = {now_ms};
    one->pending = task.get_future();
    one->thread = std::jthread{std::move(task), one->url, access_, limits};
  }
}

void EndpointScraper::finish_scrape(Endpoint& endpoint) {
  const FinishedScrape scrape = endpoint.pending.get();
  const HttpResult& response = scrape.response;
  if (response) endpoint.pace.add(scrape.time);
  // A slow exporter collects from the start of the request, but a node that was paused does so just before it responds.
  const TimeMs start_ms = endpoint.ticks_ms.front();
  const TimeMs time_ms = response && !endpoint.is_slow() ? response->time_ms : start_ms;
  const auto stored = store_scrape(scrape, endpoint.instance, time_ms, samples_);
  const std::initializer_list<Label> labels{{"instance", endpoint.instance}};
  endpoint.is_failing = !stored;
  endpoint.times_ms.push_back(time_ms);
  if (stored) {
    samples_.scrapes.add("up", labels, time_ms, 1);
    samples_.scrapes.add("scrape_duration_seconds", labels, time_ms, std::chrono::duration<double>{scrape.time}.count());
    endpoint.failures.add_round(start_ms, {});
    return;
  }
  for (const TimeMs tick_ms : endpoint.ticks_ms) samples_.scrapes.add("up", labels, tick_ms, 0);
  endpoint.failures.add_round(start_ms, {{.spot = {"metrics of " + endpoint.instance, stored.error()}}});
}

void EndpointScraper::scrape_until(Clock::time_point end, SamplingGoal goal) {
  constexpr std::chrono::milliseconds poll_pause{10};
  const auto any = [this](const auto& condition) { return std::ranges::any_of(endpoints_, condition); };
  const bool is_first = goal == SamplingGoal::first_success;
  std::optional<Clock::time_point> last_needed_tick;
  next_tick_ = std::max(next_tick_, Clock::now());
  while (true) {
    for (const auto& one : endpoints_) {
      if (one->pending.valid() && one->pending.wait_for(Duration::zero()) == std::future_status::ready) finish_scrape(*one);
    }
    const Clock::time_point now = Clock::now();
    const bool is_extended = goal == SamplingGoal::trend && next_tick_ <= end + scrape_extension_max && lacks_trend();
    const bool needs_tick = !last_needed_tick || next_tick_ <= end || is_extended;
    if (!needs_tick) {
      // Later ticks only keep the other endpoints sampled while a response is awaited.
      if (!any([&](const auto& one) { return one->is_awaited() && one->started <= *last_needed_tick; })) return;
      if (is_first && now >= next_tick_ && has_cluster_samples(samples_)) return;
    }
    if (now >= next_tick_ && (needs_tick || !scrapes_once_)) {
      start_scrapes(next_tick_, needs_tick);
      if (needs_tick) last_needed_tick = next_tick_;
      next_tick_ = std::max(next_tick_ + interval_, now + interval_ / 2);
    }
    const Clock::time_point wake_at = any([](const auto& one) { return one->pending.valid(); }) ? now + poll_pause : next_tick_;
    std::this_thread::sleep_until(wake_at);  // allowed: sampling follows the host's clock
  }
}

void EndpointScraper::drop_before(TimeMs time_ms) {
  samples_.drop_before(time_ms);
  for (const auto& one : endpoints_) {
    one->failures.drop_before(time_ms);
    std::erase_if(one->times_ms, [time_ms](TimeMs at_ms) { return at_ms < time_ms; });
  }
}

ScrapedSource EndpointScraper::samples(bool is_last_call) {
  ScrapedSource source{.named_instances = named_instances_};
  if (is_last_call) {
    std::swap(source.samples, samples_);
  } else {
    source.samples.merge(samples_);
  }
  const Endpoint& slow = slowest();
  if (slow.pace.is_slow() && !scrapes_once_) source.slow_scrapes.emplace(slow.times_ms, to_ms(slow.pace.interval()));
  return source;
}

std::vector<BlindSpot> EndpointScraper::blind_spots() const {
  std::vector<BlindSpot> spots;
  for (const auto& one : endpoints_) std::ranges::move(one->failures.blind_spots(), std::back_inserter(spots));
  return spots;
}

std::vector<std::string> EndpointScraper::descriptions() const {
  const auto text = [](Duration time) { return duration_text(std::chrono::duration<double>{time}.count()); };
  std::vector<std::string> all;
  for (const auto& one : endpoints_) {
    all.push_back(one->url.shown());
    if (!one->pace.is_slow() || scrapes_once_) continue;
    all.back() += fmt::format(" (a scrape takes {}: polled every {} with a timeout of {})", text(one->pace.scrape_time()),
                              text(slowest().pace.interval()), text(one->pace.timeout()));
  }
  return all;
}

}  // namespace squall::doctor
