#include "tools/doctor/sources/metrics_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <limits>
#include <memory>

namespace squall::doctor {
namespace {

// Passes on the samples of a time range.
class TimeRangeSink final : public SampleSink {
 public:
  TimeRangeSink(SampleSink& into, Window range, TimeMs default_ms) : into_{into}, range_{range}, default_ms_{default_ms} {}

  std::optional<Handle> open_series(SeriesName name) override { return into_.open_series(std::move(name)); }
  std::optional<std::string> add_sample(Handle series, std::optional<TimeMs> time_ms, double value) override {
    const TimeMs at_ms = time_ms.value_or(default_ms_);
    seen_ = {std::min(seen_.from_ms, at_ms), std::max(seen_.to_ms, at_ms)};
    if (at_ms < range_.from_ms || at_ms > range_.to_ms) return std::nullopt;
    has_passed_any_ = true;
    return into_.add_sample(series, time_ms, value);
  }
  // From the first to the last sample, in the range or not.
  [[nodiscard]] Window seen() const { return seen_; }
  [[nodiscard]] bool has_passed_any() const { return has_passed_any_; }

 private:
  SampleSink& into_;
  Window range_;
  TimeMs default_ms_;
  Window seen_{std::numeric_limits<TimeMs>::max(), 0};
  bool has_passed_any_ = false;
};

Window requested_range_of_file(const SourceOptions& options) {
  if (!options.end_ms) return {0, std::numeric_limits<TimeMs>::max()};
  return {options.range ? *options.end_ms - to_ms(*options.range) : 0, *options.end_ms};
}

}  // namespace

std::expected<std::vector<BlindSpot>, std::string> read_metrics_file(const SourceOptions& options, RawMetrics& into) {
  const std::string& path = options.metrics_file;
  const std::string name = path == "-" ? "standard input" : path;
  const auto cannot_read = [&name](std::string_view why) {
    return std::unexpected{fmt::format("{}: cannot read: {}", name, why)};
  };
  const auto malformed = [&name](const ExpositionError& error) {
    return std::unexpected{fmt::format("{}:{}: invalid metrics text: {}", name, error.line, error.message)};
  };

  const int descriptor = path == "-" ? ::dup(STDIN_FILENO) : ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return cannot_read(std::strerror(errno));
  // zlib passes uncompressed input through.
  const std::unique_ptr<gzFile_s, int (*)(gzFile)> file{gzdopen(descriptor, "rb"), gzclose};
  struct stat status{};
  if (!file || ::fstat(descriptor, &status) != 0) return cannot_read(std::strerror(errno));

  const TimeMs modified_ms = TimeMs{status.st_mtim.tv_sec} * 1000;
  RawMetricsSink sink{into, name.substr(name.rfind('/') + 1), modified_ms};
  TimeRangeSink in_range{sink, requested_range_of_file(options), modified_ms};
  ExpositionParser parser{in_range};
  constexpr unsigned chunk_bytes = 256U << 10U;
  std::string chunk(chunk_bytes, '\0');
  for (int count = 0; (count = gzread(file.get(), chunk.data(), chunk_bytes)) > 0;) {
    if (auto fed = parser.feed({chunk.data(), static_cast<std::size_t>(count)}); !fed) return malformed(fed.error());
  }
  const int system_error = errno;
  int zlib_error = Z_OK;
  gzerror(file.get(), &zlib_error);
  if (zlib_error == Z_ERRNO) return cannot_read(std::strerror(system_error));
  if (zlib_error != Z_OK && zlib_error != Z_BUF_ERROR) return cannot_read("the gzip data is corrupt");

  const auto summary = parser.finish();
  if (!summary) return malformed(summary.error());
  if (summary->samples == 0) return std::unexpected{name + ": contains no samples"};
  if (!sink.found_cluster()) {
    return std::unexpected{name +
                           ": contains no metrics of Squall (squall_*), a broker's JMX exporter (such as kafka_server_*), "
                           "kafka_exporter or kminion; those of clients are not read"};
  }
  const Window seen = in_range.seen();
  if (!in_range.has_passed_any()) {
    return std::unexpected{fmt::format("{}: has no samples in the time range; choose an --end from {} to {} (Unix seconds)",
                                       name, (seen.from_ms + 999) / 1000, (seen.to_ms + 999) / 1000)};
  }
  if (options.range && !options.end_ms) into.drop_before(seen.to_ms - to_ms(*options.range));
  const std::string what = "the end of " + name;
  if (zlib_error == Z_BUF_ERROR) return std::vector<BlindSpot>{{what, "the gzip data is truncated"}};
  if (const auto& cut = summary->truncation) {
    return std::vector<BlindSpot>{{what, fmt::format("it seems truncated at line {}: {}", cut->line, cut->message)}};
  }
  return std::vector<BlindSpot>{};
}

}  // namespace squall::doctor
