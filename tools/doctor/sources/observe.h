// Reads a cluster or a file into an observation. It sends only requests that change nothing.
#pragma once

#include <chrono>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/time.h"
#include "tools/doctor/model/observation.h"

namespace squall::doctor {

class RequestSigner;

inline constexpr Duration default_sample_interval = std::chrono::seconds{2};
inline constexpr Duration default_request_timeout = std::chrono::seconds{5};

// Credentials and TLS settings for one kind of HTTP server. An empty member is not used.
struct HttpAccessOptions {
  std::string token_file{};
  std::string token{};                 // from the environment; any other credential overrides it
  std::vector<std::string> headers{};  // "NAME: VALUE", or "@FILE" for a file of such lines
  std::string ca_file{};
  std::string certificate_file{};
  std::string key_file{};
  std::string sigv4_region{};
  std::shared_ptr<RequestSigner> signer{};  // the caller supplies it for `sigv4_region`
};

struct SourceOptions {
  std::string metrics_file{};                    // "-" is standard input
  std::vector<std::string> bootstrap_servers{};  // HOST:PORT
  std::vector<std::string> metrics_endpoints{};  // [NODE_ID=]URL
  std::string prometheus{};                      // the server's URL
  std::vector<std::string> selectors{};          // PromQL label matchers, such as job="kafka"; a series must match one
  std::optional<Duration> range{};               // of the history; the default is 15 minutes of Prometheus, or the whole file
  std::optional<TimeMs> end_ms{};                // of that history; the default is now, or the end of the file
  Duration duration = std::chrono::seconds{60};  // for which brokers and endpoints are sampled
  bool is_duration_fixed = false;                // otherwise slow endpoints may extend it
  std::optional<Duration> interval{};            // between samples; the default adapts to slow endpoints
  std::optional<Duration> timeout{};             // of a request; likewise
  HttpAccessOptions prometheus_access{};
  HttpAccessOptions endpoint_access{};
  // Kafka's client properties for the brokers, and the text of a JAAS file. They may hold passwords.
  std::map<std::string, std::string, std::less<>> client_properties{};
  std::string jaas_file{};
};

struct Observations {
  Observation whole{};
  std::vector<Observation> parts{};  // each source alone; empty unless several were read
};

// Collects samples from the sources. Not thread-safe, and not for use inside a fiber.
class Sampler {
 public:
  // Checks the options, and contacts nothing.
  [[nodiscard]] static std::expected<Sampler, std::string> create(const SourceOptions& options);
  Sampler(Sampler&&) noexcept;
  Sampler& operator=(Sampler&&) noexcept;
  ~Sampler();

  // Samples the brokers and endpoints at each interval, and blocks for about `duration`. It takes at least one sample, and
  // keeps the interval across calls. Returns at once if there are no such sources.
  void sample_for(Duration duration);
  // Takes the first sample. Fails if no source can be read, so that a wrong address does not cost the whole duration.
  [[nodiscard]] std::expected<void, std::string> start();
  // Forgets older samples and failures.
  void drop_before(TimeMs time_ms);
  // Returns the samples so far, together with what the file or Prometheus holds now. Fails if no source can be read at all.
  // Anything else that is missing becomes a blind spot.
  [[nodiscard]] std::expected<Observations, std::string> observation() const&;
  // The same without a copy of the samples.
  [[nodiscard]] std::expected<Observations, std::string> observation() &&;

 private:
  struct State;
  friend std::expected<Observations, std::string> observe(const SourceOptions& options);
  explicit Sampler(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

// Samples for `options.duration` and returns the observation.
[[nodiscard]] std::expected<Observations, std::string> observe(const SourceOptions& options);

}  // namespace squall::doctor
