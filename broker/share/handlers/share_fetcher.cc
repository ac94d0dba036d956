#include "broker/share/handlers/share_fetcher.h"

#include <algorithm>

#include "broker/handlers/authorization.h"
#include "broker/share/log_reader.h"
#include "core/base/reached.h"
#include "core/runtime/cost.h"

namespace squall::broker::share {
namespace {

using protocol::ErrorCode;

class ShareFetcher {
 public:
  ShareFetcher(RequestContext& context, ShareParts& parts, ShareSession& session, const protocol::ShareFetchRequest& request)
      : context_{context}, parts_{parts}, session_{session}, request_{request}, records_left_{request.max_records} {
    constexpr std::int64_t response_bytes_max = 0x7000'0000;  // the size of a frame is a signed 32-bit number
    bytes_left_ = std::min({std::int64_t{request.max_bytes}, node_.fetch.response_bytes_max, response_bytes_max});
    if (context.quotas != nullptr) bytes_left_ = std::min(bytes_left_, context.quotas->fetch_bytes_max(context));
    for (const auto& [partition, slot] : session.partitions) results_.push_back({partition});
    // Each request starts at another partition, so that a busy one does not starve the others.
    if (!results_.empty()) std::ranges::rotate(results_, results_.begin() + (session.next_epoch % std::ssize(results_)));
  }

  std::vector<FetchedShare> run(Instant deadline) && {
    context_.world.charge(runtime::Cost::partition, results_.size());
    find_shares();
    if (!results_.empty() && !try_all(deadline)) {
      context_.slot.release();
      context_.metrics.node().requests_waiting->add(1);
      for (find_shares(); !wait_once(deadline);) find_shares();
      context_.metrics.node().requests_waiting->add(-1);
    }
    return std::move(results_);
  }

 private:
  void find_shares() {
    for (FetchedShare& result : results_) {
      const auto slot = session_.partitions.find(result.partition);
      const FoundPartition found = find_led_partition(context_, node_, result.partition);
      // The coordinator has fenced it, or the state was reset.
      const bool was_retired = result.share != nullptr && !result.share->is_current();
      result.error = found.error == ErrorCode::none && was_retired ? ErrorCode::not_leader_or_follower : found.error;
      if (result.error != ErrorCode::none || slot == session_.partitions.end()) {
        result.share.reset();
        continue;
      }
      std::shared_ptr<LeaderShare>& share = slot->second.share;
      if (share == nullptr || !share->is_current()) {
        share = parts_.shares.open({session_.group, result.partition.topic, result.partition.index}, found.partition);
        slot->second.awaited_read = share->revalidate();
      }
      result.share = share;
      result.awaited_read = slot->second.awaited_read;
    }
  }

  // Returns whether the fetch is complete. It looks once more after it has started to watch, because a read may have waited.
  [[nodiscard]] bool wait_once(Instant deadline) {
    Watch watch{context_.world, (2 * results_.size()) + 2};
    watch.add(node_.status.stop_watchers());
    watch.add(session_.closing);
    for (const FetchedShare& result : results_) {
      if (result.share == nullptr) continue;
      watch.add(result.share->changes());
      watch.add(result.share->partition()->watchers());
    }
    if (try_all(deadline)) return true;
    (void)watch.wait_until(deadline);
    return false;
  }

  [[nodiscard]] bool try_all(Instant deadline) {
    const bool has_errors = std::ranges::any_of(results_, [](const FetchedShare& one) { return one.error != ErrorCode::none; });
    const bool must_end = has_errors || runtime::has_passed(context_.world, deadline) || node_.status.is_stopping();
    if (request_.min_bytes > 1 && !must_end && !has_min_bytes()) return session_.is_closed;
    bool is_done = false;
    for (FetchedShare& result : results_) {
      while (result.share != nullptr && records_left_ > 0 && (bytes_left_ > 0 || !is_done) && !is_throttled_ &&
             try_one(result)) {
      }
      is_done = is_done || !result.acquired.empty();
    }
    // An error of the log waits for the deadline, or the client would retry in a tight loop.
    return is_done || must_end || is_throttled_ || session_.is_closed || request_.max_records <= 0;
  }

  [[nodiscard]] bool has_min_bytes() {
    const std::int64_t wanted = std::min<std::int64_t>(request_.min_bytes, bytes_left_);
    std::int64_t found = 0;
    for (const FetchedShare& result : results_) {
      const std::optional<std::int64_t> from = result.share == nullptr ? std::nullopt : next_offset(result);
      if (!from) continue;
      found += readable_bytes(node_.fetch, *result.share->partition(),
                              {*from, bytes_left_, result.share->settings().reads_committed});
      if (found >= wanted) return true;
    }
    return false;
  }

  // Empty if no record can be acquired now.
  [[nodiscard]] std::optional<std::int64_t> next_offset(const FetchedShare& result) const {
    LeaderShare& share = *result.share;
    if (session_.is_closed || !share.may_deliver(result.awaited_read)) return std::nullopt;
    SharePartition& state = *share.state();
    const log::Log& log = share.partition()->log();
    auto from = state.next_offset(share.settings());
    if (from && *from < log.log_start_offset().value()) {
      reached<"share: retention passes the start offset">();
      state.skip(*from, log.log_start_offset().value() - 1);
      share.changed();
      from = state.next_offset(share.settings());
    }
    const Offset end = share.settings().reads_committed ? log.last_stable_offset() : log.high_watermark();
    return from && *from < end.value() ? from : std::nullopt;
  }

  // Returns whether it has acquired nothing, but another attempt may.
  [[nodiscard]] bool try_one(FetchedShare& result) {
    LeaderShare& share = *result.share;
    const std::optional<std::int64_t> from = next_offset(result);
    if (!from) return false;
    // The last consumer of a redelivered record may have found it corrupt.
    const ReadOptions options{*from, std::min(bytes_left_, (2 * records_left_ * share.record_bytes) + 16'384),
                              share.settings().reads_committed, *from < share.peek()->end()};
    std::int64_t available = 0;
    const auto scanned = scan_log(node_.fetch, *share.partition(), options, [&](const LogBatch& batch) {
      available += share.peek()->count_available({std::max(batch.first, *from), batch.last, batch.is_deliverable});
      return available >= records_left_;
    });
    if (!scanned && scanned.error() == ErrorCode::offset_out_of_range) return next_offset(result) != from;
    result.error = scanned ? ErrorCode::none : scanned.error();
    if (!scanned || scanned->batches.empty() || session_.is_closed || !share.may_deliver(result.awaited_read)) return false;
    const auto bytes = static_cast<std::int64_t>(scanned->ends.back());
    const AcquireRequest request{session_.member, records_left_, request_.batch_size, request_.share_acquire_mode == 1};
    // A throttled response has no records, so the quota decides on a copy, before any is locked.
    if (context_.quotas != nullptr && available > 0) {
      const auto due =
          SharePartition{*share.state()}.acquire(request, *from, scanned->batches, share.settings(), context_.world.now());
      is_throttled_ =
          !due.empty() && !context_.quotas->charge_fetch(
                              context_, static_cast<std::int64_t>(scanned->slice(due.front().first, due.back().last).bytes));
      if (is_throttled_) return false;
    }
    result.acquired = share.state()->acquire(request, *from, scanned->batches, share.settings(), context_.world.now());
    share.changed();
    if (result.acquired.empty()) {
      context_.world.yield();
      return next_offset(result) != from;
    }
    result.records = scanned->slice(result.acquired.front().first, result.acquired.back().last);
    share.record_bytes = 1 + (bytes / (scanned->batches.back().last + 1 - scanned->batches.front().first));
    bytes_left_ -= static_cast<std::int64_t>(result.records.bytes);
    for (const StateBatch& one : result.acquired) records_left_ -= one.size();
    return false;
  }

  RequestContext& context_;
  ShareParts& parts_;
  ShareNode& node_ = parts_.node;
  ShareSession& session_;
  const protocol::ShareFetchRequest& request_;
  std::int64_t records_left_;
  std::int64_t bytes_left_ = 0;
  bool is_throttled_ = false;
  std::vector<FetchedShare> results_;
};

}  // namespace

FoundPartition find_led_partition(const RequestContext& context, const ShareNode& node, const GroupPartition& partition) {
  const MetadataImage::Topic topic = node.control.image()->find(partition.topic);
  if (topic == nullptr) return {nullptr, ErrorCode::unknown_topic_id};
  if (!may(context, AclOperation::read, AclResource::topic, topic->name))
    return {nullptr, ErrorCode::topic_authorization_failed};
  if (topic->partition(partition.index) == nullptr) return {nullptr, ErrorCode::unknown_topic_or_partition};
  FoundPartition found = find_partition(node.fetch.partitions, TopicNaming::by_id, {}, partition.topic, partition.index);
  if (found.error == ErrorCode::none)
    found.error = node.is_stopping() ? ErrorCode::not_leader_or_follower : check_leads(*found.partition, no_epoch.value());
  return found;
}

std::vector<FetchedShare> fetch_shares(RequestContext& context, ShareParts& parts, ShareSession& session,
                                       const protocol::ShareFetchRequest& request, Instant deadline) {
  return ShareFetcher{context, parts, session, request}.run(deadline);
}

}  // namespace squall::broker::share
