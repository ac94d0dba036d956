// Reads a cluster or a file into an observation. It sends only requests that change nothing.
#pragma once

#include <chrono>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "doctor/model/observation.h"

namespace squall::doctor {

struct RawMetrics;

struct SourceOptions {
  std::string metrics_file{};                    // "-" is standard input
  std::vector<std::string> bootstrap_servers{};  // HOST:PORT
  std::vector<std::string> metrics_endpoints{};  // [NODE_ID=]URL
  std::string prometheus{};                      // the server's URL
  std::string selector{};                        // PromQL label matchers, such as job="kafka"
  Duration range = std::chrono::minutes{15};     // of the history that is read from Prometheus
  std::optional<TimeMs> end_ms{};                // of that history; the default is now
  Duration duration = std::chrono::seconds{60};  // for which brokers and endpoints are sampled
  Duration interval = std::chrono::seconds{2};   // between samples
  Duration timeout = std::chrono::seconds{5};    // of a request
  // Kafka's client properties for the brokers, and the text of a JAAS file. They may hold passwords.
  std::map<std::string, std::string, std::less<>> client_properties{};
  std::string jaas_file{};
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
  // Forgets older samples and failures.
  void drop_before(TimeMs time_ms);
  // Returns the samples so far, together with what the file or Prometheus holds now. Fails if no source can be read at all.
  // Anything else that is missing becomes a blind spot.
  [[nodiscard]] std::expected<Observation, std::string> observation() const&;
  // The same without a copy of the samples.
  [[nodiscard]] std::expected<Observation, std::string> observation() &&;

 private:
  struct State;
  explicit Sampler(std::unique_ptr<State> state);
  [[nodiscard]] std::expected<Observation, std::string> assemble(RawMetrics scraped) const;

  std::unique_ptr<State> state_;
};

// Samples for `options.duration` and returns the observation.
[[nodiscard]] std::expected<Observation, std::string> observe(const SourceOptions& options);

}  // namespace squall::doctor
