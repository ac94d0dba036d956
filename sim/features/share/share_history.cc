#include "sim/features/share/share_history.h"

#include <fmt/format.h>

#include <algorithm>

#include "sim/features/share/share_waivers.h"
#include "sim/verdict/timeline.h"

namespace squall::scenarios::share {
namespace {

const CheckInfo share_locks_check{"share_locks_exclusive", CheckKind::safety, Listed::if_used,
                                  "Under one leader, no two members of a share group hold a record at once."};
const CheckInfo share_acknowledgements_check{
    "share_acknowledgements_kept", CheckKind::safety, Listed::if_used,
    "A record is never delivered again after its acceptance or rejection was confirmed."};
const CheckInfo share_counts_check{
    "share_deliveries_counted", CheckKind::safety, Listed::if_used,
    "A delivery count rises after each confirmed release, and exceeds neither the deliveries nor the limit."};
const CheckInfo share_start_check{
    "share_start_skips_nothing", CheckKind::safety, Listed::if_used,
    "A share group's start offset passes only records that were accepted or rejected, or have reached the delivery limit."};
const CheckInfo share_match_check{
    "share_records_match", CheckKind::safety, Listed::if_used,
    "A share group gets the records that a consumer with its isolation level gets at those offsets."};
const CheckInfo share_letters_check{
    "share_dead_letters_kept", CheckKind::safety, Listed::if_used,
    "A dead-letter topic has all records that were rejected or have reached the delivery limit, and no others."};
const CheckInfo share_finished_check{
    "share_records_finished", CheckKind::liveness, Listed::if_used,
    "After the heal, each record is delivered until it is acknowledged or reaches the delivery limit."};

const SeenRecord* record_at(std::span<const SeenRecord> records, std::int64_t offset) {
  const auto found = std::ranges::lower_bound(records, offset, {}, &SeenRecord::offset);
  return found != records.end() && found->offset == offset ? &*found : nullptr;
}

}  // namespace

ShareHistory::ShareHistory(CheckList& checks, const PartitionHistory& partition, Settings settings, ShareTotals& totals)
    : checks_{checks}, partition_{partition}, settings_{std::move(settings)}, totals_{totals} {}

Subject ShareHistory::subject(SubjectRange offsets) const {
  Subject subject = partition_.subject(offsets);
  subject.group = settings_.group;
  return subject;
}

std::string ShareHistory::name_of(std::int64_t offset) const {
  return fmt::format("offset {} of {} in share group \"{}\"", offset, partition_.name(), settings_.group);
}

ShareHistory::Track& ShareHistory::track(std::int64_t offset) {
  SQUALL_ASSERT(offset >= 0, "the client rejects a response with a negative offset");
  return blocks_[offset / block_size].at(static_cast<std::size_t>(offset % block_size));
}

const ShareHistory::Track& ShareHistory::find(std::int64_t offset) const {
  static const Track unseen;
  const auto block = offset < 0 ? blocks_.end() : blocks_.find(offset / block_size);
  return block == blocks_.end() ? unseen : block->second.at(static_cast<std::size_t>(offset % block_size));
}

// ---- deliveries ----

void ShareHistory::fetch_ended(bool is_answered) {
  SQUALL_ASSERT(open_fetches_ > 0, "each fetch ends once");
  --open_fetches_;
  if (!is_answered) blind_fetches_.push_back(checks_.now());
}

std::int64_t ShareHistory::blind_fetches_since(Instant since) const {
  // A request can reach its broker long after its client has given up.
  constexpr Duration lateness_max = std::chrono::seconds{30};
  return open_fetches_ + (blind_fetches_.end() - std::ranges::lower_bound(blind_fetches_, since - lateness_max));
}

void ShareHistory::elected(NodeId leader, std::int32_t epoch, Duration delay) {
  epochs_[leader] = epoch;
  elected_at_ = checks_.now();
  election_delay_ = delay;
}

void ShareHistory::judge_repeat(const Repeat& repeat) {
  const auto& [acquisition, offset, known, at] = repeat;
  const Hold& hold = *acquisition.hold;
  Subject about = subject({offset, offset + 1});
  about.server = hold.session->broker;
  // Without a fault, a broker learns of its successor at once. The waiver covers only this delivery.
  constexpr Duration propagation_max = std::chrono::seconds{5};
  const bool may_be_unaware = at < elected_at_ + propagation_max || !settings_.is_quiet_since(hold.asked);
  if (may_be_unaware && epochs_[about.server] < epochs_[known.confirmed_by]) {
    const WaiverCause cause{at, fmt::format("broker-{} was elected after broker-{}", known.confirmed_by, about.server)};
    checks_.waivers().open(share_deposed_leader_waiver, about, cause).until = at + Duration{1};
  }
  const std::string delivery =
      fmt::format("{} got {} with delivery count {}", hold.session->node, name_of(offset), acquisition.deliveries);
  if (known.finished_at < hold.asked) {
    Check{checks_, share_acknowledgements_check}.during(at).fail(
        "delivered_again", about,
        fmt::format("{}, although broker-{} had confirmed its acknowledgement at {}", delivery, known.confirmed_by,
                    show_time(known.finished_at)));
  } else {
    Check{checks_, share_counts_check}.during(at).fail(
        "repeated", about, fmt::format("{}, after a confirmed release of delivery {}", delivery, known.released_in));
  }
}

void ShareHistory::check_delivery(const Acquisition& acquisition, std::int64_t offset, const Track& known) {
  const Hold& hold = *acquisition.hold;
  Subject about = subject({offset, offset + 1});
  about.server = hold.session->broker;
  if (known.finished_at < hold.asked || (known.released_at < hold.asked && acquisition.deliveries <= known.released_in)) {
    repeats_.push_back({{acquisition.hold, offset, offset, acquisition.deliveries}, offset, known, checks_.now()});
  } else {
    Check{checks_, share_acknowledgements_check}.pass("delivered_again", about);
  }
  const auto delivery = [&] {
    return fmt::format("{} got {} with delivery count {}", hold.session->node, name_of(offset), acquisition.deliveries);
  };
  const Check counts{checks_, share_counts_check};
  counts.expect(acquisition.deliveries >= 1 && acquisition.deliveries <= settings_.delivery_limit, "beyond_limit", about,
                [&] { return fmt::format("{}, but the limit is {}", delivery(), settings_.delivery_limit); });
  const std::int64_t possible = known.times_seen + 1 + open_fetches_ + std::ssize(blind_fetches_);
  counts.expect(acquisition.deliveries <= possible, "too_high", about,
                [&] { return fmt::format("{}, but at most {} fetches can have acquired it", delivery(), possible); });
}

void ShareHistory::acquired(const Acquisition& acquisition) {
  const Instant now = checks_.now();
  const Hold& hold = *acquisition.hold;
  if (!settings_.first_offset) first_offset_ = std::min(first_offset_, acquisition.first);
  if (!position_) position_ = acquisition.first;
  bool overlaps = false;
  for (std::int64_t offset = acquisition.first; offset <= acquisition.last; ++offset) {
    Track& known = track(offset);
    check_delivery(acquisition, offset, known);
    const bool is_held = known.hold != nullptr && known.hold->session->broker == hold.session->broker &&
                         now < std::min(known.hold->lock_end, hold.lock_end);
    if (is_held && !std::exchange(overlaps, true)) overlaps_.push_back({known.hold, acquisition.hold, offset, now});
    if (const SeenRecord* const record = record_at(acquisition.records, offset)) {
      Check{checks_, share_match_check}.expect(
          !known.has_record || known.checksum == record->checksum, "changed", subject({offset, offset + 1}),
          [&] { return name_of(offset) + " has another value than at its last delivery"; });
      totals_.redelivered += known.has_record ? 1 : 0;
      known.has_record = true;
      known.checksum = record->checksum;
    }
    known.hold = acquisition.hold;
    known.last_asked = std::max(known.last_asked, hold.asked);
    known.deliveries = std::max(known.deliveries, acquisition.deliveries);
    known.times_seen = static_cast<std::int16_t>(std::min(known.times_seen + 1, INT16_MAX));
  }
  if (!overlaps) Check{checks_, share_locks_check}.pass("held_twice", subject({acquisition.first, acquisition.last + 1}));
}

// A broker releases the locks of a session whose connection it has lost, and a new leadership starts without locks. A client
// learns of either only later.
bool ShareHistory::judge_overlap(const Overlap& overlap) {
  const SessionLife& first = *overlap.earlier->session;
  const SessionLife& second = *overlap.later->session;
  const auto is_unproven = [&](const SessionLife& session) { return session.alive_at <= overlap.at; };
  if (elected_at_ + election_delay_ >= std::min(overlap.earlier->asked, overlap.later->asked)) return true;
  if (is_unproven(first) || is_unproven(second))
    return (is_unproven(first) && first.has_ended) || (is_unproven(second) && second.has_ended);
  if (checks_.now() < overlap.at + election_delay_) return false;
  Subject about = subject({overlap.offset, overlap.offset + 1});
  about.server = first.broker;
  Check{checks_, share_locks_check}
      .during(overlap.at)
      .fail("held_twice", about,
            fmt::format("{} got {} from broker-{} at {}, while the lock of {} lasted until at least {}", second.node,
                        name_of(overlap.offset), first.broker, show_time(overlap.at), first.node,
                        show_time(overlap.earlier->lock_end)));
  return true;
}

void ShareHistory::judge_suspects(bool is_final) {
  std::erase_if(overlaps_, [&](const Overlap& one) { return judge_overlap(one); });
  const auto is_due = [&](const Repeat& one) { return is_final || checks_.now() >= one.at + election_delay_; };
  for (const Repeat& one : repeats_) {
    if (is_due(one)) judge_repeat(one);
  }
  std::erase_if(repeats_, is_due);
}

// ---- acknowledgements ----

void ShareHistory::advance_position() {
  if (!position_) return;
  for (std::int64_t& next = *position_; next < start_ || find(next).is_done; ++next) {
    if (!blocks_.contains(next / block_size))
      next = std::max(next, std::min(start_, ((next / block_size) + 1) * block_size) - 1);
    finished_ahead_ -= find(next).is_done ? 1 : 0;
  }
}

void ShareHistory::processed(std::int64_t offset, Verdict verdict) {
  Track& known = track(offset);
  if (verdict != Verdict::release && !std::exchange(known.is_done, true) && position_ <= offset) ++finished_ahead_;
  advance_position();
}

void ShareHistory::acknowledging(const Acquisition& acquisition, std::span<const Verdict> verdicts) {
  for (std::int64_t offset = acquisition.first; const Verdict verdict : verdicts) {
    Track& known = track(offset++);
    known.is_accept_sent = known.is_accept_sent || verdict == Verdict::accept;
    known.is_reject_sent = known.is_reject_sent || verdict == Verdict::reject;
    // It also applies to a later delivery to the same member.
    if (verdict != Verdict::renew && known.hold != nullptr && known.hold->session->member == acquisition.hold->session->member)
      known.hold.reset();
  }
}

void ShareHistory::confirmed(const Acquisition& acquisition, std::span<const Verdict> verdicts) {
  for (std::int64_t offset = acquisition.first; const Verdict verdict : verdicts) {
    Track& known = track(offset++);
    if (verdict == Verdict::gap || verdict == Verdict::renew || known.finished_at != end_of_time) continue;
    known.confirmed_by = acquisition.hold->session->broker;
    if (verdict == Verdict::release) {
      ++totals_.released;
      known.released_at = checks_.now();
      known.released_in = acquisition.deliveries;
    } else {
      ++(verdict == Verdict::accept ? totals_.accepted : totals_.rejected);
      known.finished_at = checks_.now();
    }
  }
}

const SessionLife* ShareHistory::oldest_holder() const {
  const Hold* const hold = position_ ? find(*position_).hold.get() : nullptr;
  return hold == nullptr || hold->session->has_ended ? nullptr : hold->session.get();
}

// ---- the start offset ----

bool ShareHistory::may_have_reached_limit(std::int64_t offset) const {
  const Track& known = find(offset);
  Instant since = known.last_asked;
  if (const Slot slot = partition_.slot(offset); slot.known() && known.times_seen == 0) {
    const SentRecords* const sender = partition_.records().find(slot.client);
    if (sender != nullptr && std::cmp_less(slot.sequence, sender->sent.size()))
      since = sender->sent.at(static_cast<std::int64_t>(slot.sequence));
  }
  return known.deliveries + blind_fetches_since(since) >= settings_.delivery_limit;
}

void ShareHistory::check_passed(std::int64_t offset) {
  const Track& known = find(offset);
  Check{checks_, share_start_check}.expect(
      known.is_accept_sent || known.is_reject_sent || may_have_reached_limit(offset), "skipped", subject({offset, offset + 1}),
      [&] {
        return fmt::format("the start offset {} has passed {}, which nobody accepted or rejected in {} of {} deliveries",
                           start_, name_of(offset), known.deliveries, settings_.delivery_limit);
      });
}

void ShareHistory::saw_start(std::int64_t start, std::int64_t log_start) {
  if (start <= start_) return;
  if (!settings_.first_offset) first_offset_ = std::min(first_offset_, start);
  const std::int64_t from = std::max(std::exchange(start_, start), first_offset_);
  if (!position_) position_ = start;
  for (std::int64_t offset = from; offset < start; ++offset) {
    const Track& known = find(offset);
    const bool is_unfinished = known.has_record && !known.is_done;
    if (is_unfinished && may_have_reached_limit(offset)) passed_unfinished_.emplace_back(offset, checks_.now());
    if (offset >= log_start && !settings_.has_hidden_records && partition_.slot(offset).known() &&
        partition_.first_required(offset) == offset)
      check_passed(offset);
  }
  advance_position();
}

std::vector<std::pair<std::int64_t, Instant>> ShareHistory::given_up() const {
  auto records = passed_unfinished_;
  std::erase_if(records, [&](const auto& one) { return find(one.first).is_done; });
  return records;
}

void ShareHistory::judge_log(std::span<const SeenRecord> log, std::int64_t log_start, bool is_compacted) {
  const Check match{checks_, share_match_check};
  for (const auto& [index, block] : blocks_) {
    for (std::int64_t offset = index * block_size; const Track& known : block) {
      const std::int64_t own = offset++;
      const SeenRecord* const record = record_at(log, own);
      if (!known.has_record || log.empty() || own < log_start || own > log.back().offset || (record == nullptr && is_compacted))
        continue;
      match.expect(record != nullptr && record->checksum == known.checksum, record == nullptr ? "not_readable" : "changed",
                   subject({own, own + 1}), [&] {
                     return name_of(own) + (record == nullptr ? " was delivered, but a consumer gets no record there"
                                                              : " had another value than the log");
                   });
    }
  }
  for (const SeenRecord& record : log) {
    if (record.offset >= first_offset_ && record.offset < start_) check_passed(record.offset);
  }
}

void ShareHistory::judge_finished(std::span<const SeenRecord> log) {
  const auto oldest = std::ranges::lower_bound(log, start_, {}, &SeenRecord::offset);
  Check{checks_, share_finished_check}.expect(oldest == log.end(), "unfinished", subject(), [&] {
    return fmt::format("{} is not finished after {} deliveries; the start offset stays at {}, and {} records follow it",
                       name_of(oldest->offset), find(oldest->offset).deliveries, start_, log.end() - oldest);
  });
}

void ShareHistory::judge_dead_letters(std::span<const SeenRecord> log, std::span<const SeenRecord> letters) {
  const Check check{checks_, share_letters_check};
  for (const SeenRecord& letter : letters) {
    const Subject about = subject({letter.offset, letter.offset + 1});
    check.expect(find(letter.offset).is_reject_sent || may_have_reached_limit(letter.offset), "needless", about, [&] {
      return name_of(letter.offset) + " is a dead letter, but was not rejected and has not reached the delivery limit";
    });
    const SeenRecord* const source = record_at(log, letter.offset);
    check.expect(source == nullptr || source->checksum == letter.checksum, "wrong_copy", about,
                 [&] { return "the dead letter of " + name_of(letter.offset) + " lacks the value of its record"; });
  }
  for (const SeenRecord& record : log) {
    if (record.offset < first_offset_ || record.offset >= start_ || find(record.offset).is_accept_sent) continue;
    check.expect(record_at(letters, record.offset) != nullptr, "missing", subject({record.offset, record.offset + 1}),
                 [&] { return name_of(record.offset) + " was never accepted, but the dead-letter topic does not have it"; });
  }
}

}  // namespace squall::scenarios::share
