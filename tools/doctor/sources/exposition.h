// A streaming parser of OpenMetrics 1.0 and of the Prometheus text format 0.0.4.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace squall::doctor {

// A metric name and its labels, which are unescaped and sorted by name. Labels with an empty value are left out, as in
// Prometheus.
struct SeriesName {
  std::string metric;
  std::vector<std::pair<std::string, std::string>> labels;

  // Returns "" if there is no such label.
  [[nodiscard]] std::string_view label(std::string_view name) const;
  // Keeps the order. An empty value removes the label.
  void set_label(std::string_view name, std::string_view value);
};

// Receives what a source reads.
class SampleSink {
 public:
  using Handle = std::uint32_t;

  // Called once for each spelling of a series. Returns the handle for its samples, or nothing to skip them.
  [[nodiscard]] virtual std::optional<Handle> open_series(SeriesName name) = 0;
  // `time_ms` is Unix time. Returns an error message if the sample contradicts an earlier one.
  [[nodiscard]] virtual std::optional<std::string> add_sample(Handle series, std::optional<std::int64_t> time_ms,
                                                              double value) = 0;

 protected:
  ~SampleSink() = default;
};

struct ExpositionError {
  std::size_t line = 0;  // counted from 1
  std::string message;
};

struct ExpositionSummary {
  std::size_t samples = 0;
  std::optional<ExpositionError> truncation;  // why the text seems to be incomplete
};

class ExpositionParser {
 public:
  explicit ExpositionParser(SampleSink& sink);
  ~ExpositionParser();
  ExpositionParser(const ExpositionParser&) = delete;
  ExpositionParser& operator=(const ExpositionParser&) = delete;

  // The text may be split anywhere. After an error the parser must not be used again.
  [[nodiscard]] std::expected<void, ExpositionError> feed(std::string_view text);
  // A last sample without a line feed is dropped, because its number may have lost digits.
  [[nodiscard]] std::expected<ExpositionSummary, ExpositionError> finish();

 private:
  using Failure = std::optional<std::string>;
  struct KnownSeries;

  [[nodiscard]] std::expected<void, ExpositionError> take_line(std::string_view line);
  [[nodiscard]] Failure take_sample(std::string_view line);
  [[nodiscard]] Failure select_series(std::string_view line);
  [[nodiscard]] std::expected<std::int64_t, std::string> parse_time(std::string_view word);

  SampleSink& sink_;
  std::unique_ptr<KnownSeries> known_;
  std::string unfinished_;   // the start of a line whose end has not arrived
  std::string series_text_;  // `name{labels}` of the latest sample
  std::optional<SampleSink::Handle> series_;
  std::size_t line_ = 0;
  std::size_t samples_ = 0;
  bool needs_eof_ = false;  // OpenMetrics syntax was seen since the latest `# EOF`
};

}  // namespace squall::doctor
