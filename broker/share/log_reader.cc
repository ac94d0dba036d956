#include "broker/share/log_reader.h"

#include <algorithm>
#include <set>

#include "broker/share/core/chain.h"
#include "core/base/reached.h"
#include "core/log/damage/failed_read.h"
#include "core/log/segment/batch_scanner.h"
#include "core/runtime/deadline.h"

namespace squall::broker::share {
namespace {

using protocol::ErrorCode;

// Follows the transactions of a range in log order, as a consumer does.
class AbortFilter {
 public:
  explicit AbortFilter(std::vector<log::AbortedTransaction> aborted) : upcoming_{std::move(aborted)} {
    std::ranges::sort(upcoming_, std::greater{}, [](const auto& one) { return std::pair{one.first_offset, one.producer_id}; });
  }

  [[nodiscard]] bool is_aborted(const log::BatchInfo& batch) {
    for (; !upcoming_.empty() && upcoming_.back().first_offset <= batch.last_offset; upcoming_.pop_back())
      open_.insert(upcoming_.back().producer_id);
    if (batch.control) open_.erase(batch.producer_id);
    return batch.transactional && open_.contains(batch.producer_id);
  }

 private:
  std::vector<log::AbortedTransaction> upcoming_;
  std::set<ProducerId> open_;
};

// Calls `visit(info, is_empty)` until it returns false. A batch that the range cuts is left out.
template <class Visit>
void visit_headers(const log::FileRange& range, const Visit& visit) {
  if (range.memory == nullptr) {
    log::BatchScanner scanner{*range.file, range.position, range.position + range.bytes};
    for (log::BatchInfo info; scanner.next(info).value_or(false) && visit(info, false);) {
    }
    return;
  }
  for (const log::MemoryPiece& piece : *range.memory) {
    protocol::BatchCursor cursor{piece.bytes};
    for (protocol::RecordBatchView batch; cursor.next(batch);) {
      if (!visit(log::describe(batch, 0), batch.record_count() == 0)) return;
    }
    if (cursor.error()) return;
  }
}

// "P1DT2.5S", in milliseconds. Fractions of a second are dropped.
std::int64_t iso_duration_ms(std::string_view text) {
  std::int64_t total = 0;
  std::int64_t number = 0;
  bool is_fraction = false;
  for (const char letter : lower_case(text)) {
    is_fraction = is_fraction || letter == '.' || letter == ',';
    if (letter >= '0' && letter <= '9' && !is_fraction) number = (10 * number) + (letter - '0');
    const std::int64_t seconds = letter == 'd' ? 86'400 : letter == 'h' ? 3'600 : letter == 'm' ? 60 : letter == 's' ? 1 : 0;
    if (seconds > 0) total += std::exchange(number, 0) * seconds * 1'000;
  }
  return total;
}

FetchPass read_partition(FetchService& fetch, const Partition& partition, const ReadOptions& options) {
  FetchLimits limits;
  limits.naming = TopicNaming::by_id;
  limits.max_bytes = std::min<std::int64_t>(options.bytes_max, INT32_MAX);
  limits.read_committed = options.reads_committed;
  limits.checks_every_read = options.is_verified && fetch.repairs_logs;
  FetchPass pass;
  FetchPartition& wanted = pass.items.emplace_back().wanted;
  wanted.key = {partition.topic_id(), {}, partition.name().partition};
  wanted.fetch_offset = Offset{options.from};
  wanted.current_leader_epoch = wanted.last_fetched_epoch = no_epoch;
  wanted.max_bytes = static_cast<std::int32_t>(limits.max_bytes);
  pass.due.push_back(0);
  read_partitions(fetch, limits, pass);
  return pass;
}

}  // namespace

log::FileRange ScannedRange::slice(std::int64_t first, std::int64_t last) const {
  const auto index_of = [&](std::int64_t offset) {
    return static_cast<std::size_t>(std::ranges::lower_bound(batches, offset, {}, &LogBatch::last) - batches.begin());
  };
  const std::uint64_t from = index_of(first) == 0 ? 0 : ends.at(index_of(first) - 1);
  const std::uint64_t to = ends.at(index_of(last));
  if (range.memory == nullptr) return {range.file, range.position + from, to - from};
  auto pieces = std::make_shared<std::vector<log::MemoryPiece>>();
  std::uint64_t position = 0;
  for (const log::MemoryPiece& piece : *range.memory) {
    const std::uint64_t begin = std::max(from, position);
    const std::uint64_t end = std::min(to, position + piece.bytes.size());
    if (begin < end) pieces->push_back({piece.owner, piece.bytes.subspan(begin - position, end - begin)});
    position += piece.bytes.size();
  }
  return {nullptr, 0, to - from, std::move(pieces)};
}

std::int64_t readable_bytes(FetchService& fetch, const Partition& partition, const ReadOptions& options) {
  // A remote read would use up its download, which a small cache then drops.
  if (options.from < partition.log().local_log_start_offset().value()) return options.bytes_max;
  const FetchPass pass = read_partition(fetch, partition, options);
  return pass.answer_at_once ? options.bytes_max : pass.readable_bytes;
}

std::expected<ScannedRange, ErrorCode> scan_log(FetchService& fetch, Partition& partition, ReadOptions options,
                                                const std::function<bool(const LogBatch&)>& is_enough) {
  PartitionRead read = std::move(read_partition(fetch, partition, options).items.front().read);
  if (read.error != ErrorCode::none) return std::unexpected(read.error);
  if (read.range.bytes == 0) return ScannedRange{};
  ScannedRange scanned{std::move(read.range)};
  AbortFilter filter{std::move(read.aborted)};
  bool skips_offsets = false;
  bool is_ordered = true;
  visit_headers(scanned.range, [&](const log::BatchInfo& info, bool is_empty) {
    const LogBatch batch{info.base_offset.value(), info.last_offset.value(), !filter.is_aborted(info) && !is_empty};
    const std::int64_t expected = scanned.batches.empty() ? options.from : scanned.batches.back().last + 1;
    is_ordered = batch.first <= batch.last && batch.last >= expected && info.last_offset < read.seen_end &&
                 (scanned.batches.empty() || batch.first >= expected);
    if (!is_ordered) return false;
    skips_offsets = skips_offsets || batch.first > expected || !batch.is_deliverable;
    scanned.ends.push_back((scanned.ends.empty() ? 0 : scanned.ends.back()) + info.bytes);
    scanned.batches.push_back(batch);
    return !is_enough(batch);
  });
  if (!partition.online()) return std::unexpected(ErrorCode::not_leader_or_follower);
  if (scanned.batches.empty()) {
    reached<"share: a fetch meets a corrupt batch header">();
    (void)log::report_failed_read(partition.log(), Offset{options.from}, Offset{options.from});
    return std::unexpected(ErrorCode::kafka_storage_error);
  }
  if (options.is_verified || scanned.range.file == nullptr || (is_ordered && !skips_offsets)) return scanned;
  reached<"share: a fetch verifies the batches around offsets that it skips">();
  options.is_verified = true;
  options.bytes_max = static_cast<std::int64_t>(scanned.ends.back());
  return scan_log(fetch, partition, options, [](const LogBatch& /*batch*/) { return false; });
}

std::expected<std::int64_t, ErrorCode> first_offset_for(FetchService& fetch, const PartitionRef& partition,
                                                        const std::string& strategy) {
  log::Log& log = partition->log();
  const Offset end = log.high_watermark();
  if (strategy == "earliest") return log.log_start_offset().value();
  if (strategy == "latest") return end.value();
  const std::int64_t wanted_ms = std::max<std::int64_t>(
      0, to_ms(fetch.world.wall_now()) - iso_duration_ms(std::string_view{strategy}.substr(strategy.find(':') + 1)));
  const auto local = log.offset_for_timestamp(wanted_ms, end);
  if (!local) return std::unexpected(error_code_of(local.error()));
  const Offset found =
      std::min(local->transform([](const log::TimestampOffset& one) { return one.offset; }).value_or(end), end);
  if (log.log_start_offset() >= log.local_log_start_offset()) return found.value();
  if (fetch.remote == nullptr) return std::unexpected(ErrorCode::kafka_storage_error);
  const Instant deadline = runtime::deadline_in(fetch.world, fetch.remote->list_offsets_timeout());
  return transformed(
      fetch.remote->offset_for_timestamp(partition, wanted_ms, std::min(log.local_log_start_offset(), end), deadline),
      [&](const auto& remote) { return (remote ? remote->offset : found).value(); });
}

}  // namespace squall::broker::share
