#include "doctor/sources/metrics_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#include <cerrno>
#include <cstring>
#include <memory>

namespace squall::doctor {

std::expected<std::vector<BlindSpot>, std::string> read_metrics_file(const std::string& path, RawMetrics& into) {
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

  RawMetricsSink sink{into, name.substr(name.rfind('/') + 1), TimeMs{status.st_mtim.tv_sec} * 1000};
  ExpositionParser parser{sink};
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
                           ": contains no metrics of Squall (squall_*) or of a broker's JMX exporter (such as kafka_server_*); "
                           "those of clients and of kafka_exporter, such as kafka_consumergroup_lag, are not read; "
                           "scrape the brokers, or use --bootstrap-server for consumer lag"};
  }
  const std::string what = "the end of " + name;
  if (zlib_error == Z_BUF_ERROR) return std::vector<BlindSpot>{{what, "the gzip data is truncated"}};
  if (const auto& cut = summary->truncation) {
    return std::vector<BlindSpot>{{what, fmt::format("it seems truncated at line {}: {}", cut->line, cut->message)}};
  }
  return std::vector<BlindSpot>{};
}

}  // namespace squall::doctor
