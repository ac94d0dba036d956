// The one way to compare and to report a violation. A check always evaluates its property; the waiver ledger decides whether
// the comparison is enforced.
#pragma once

#include <fmt/format.h>

#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "sim/verdict/check_list.h"

namespace squall::scenarios {

// A small handle: copy it, or make one where it is needed. `code` is always a literal.
class Check {
 public:
  [[gnu::always_inline]] Check(CheckList& list, const CheckInfo& info)
      : list_{&list}, info_{&info}, counts_{&list.counts_[info.index]} {
    counts().is_used = true;
  }

  // The same check for an observation from `begun` to `ended`. Both default to now. A finding has the time `ended`.
  [[nodiscard]] Check during(Instant begun, std::optional<Instant> ended = std::nullopt) const {
    Check timed = *this;
    timed.begun_ = begun;
    timed.ended_ = ended;
    return timed;
  }
  [[nodiscard]] Check at(Instant time) const { return during(time, time); }

  // One comparison. Returns `holds`. The message is formatted only if it fails.
  template <class... Arguments>
  bool expect(bool holds, std::string_view code, const Subject& subject, fmt::format_string<const Arguments&...> message,
              const Arguments&... arguments) const {
    holds ? pass(code, subject) : fail_formatted(code, subject, message, fmt::make_format_args(arguments...));
    return holds;
  }
  template <std::invocable Describe>
  bool expect(bool holds, std::string_view code, const Subject& subject, const Describe& describe) const {
    holds ? pass(code, subject) : fail(code, subject, describe());
    return holds;
  }
  // `count` comparisons that hold. An empty code matches only the rules that waive the whole check.
  void pass(std::string_view code, const Subject& subject, std::uint64_t count = 1) const {
    if (!try_pass(true, count)) pass_among_waivers(code, subject, count);
  }
  // For comparisons that every request makes. Counts them and returns true if they hold and the check has no waiver.
  // Otherwise the caller must build the subject, and call `expect` or `pass`.
  [[nodiscard, gnu::always_inline]] bool try_pass(bool holds, std::uint64_t count = 1) const {
    if (!holds || has_waivers()) [[unlikely]]
      return false;
    counts().compared += count;
    return true;
  }
  void fail(std::string_view code, const Subject& subject, std::string what, std::uint64_t count = 1) const;

  // For comparisons that cannot be made under a waiver, such as those of an unreadable file. Returns whether a waiver covers
  // them, and then counts them as waived.
  [[nodiscard]] bool skips(std::string_view code, const Subject& subject, std::uint64_t count = 1) const {
    return has_waivers() && count_waived(code, subject, count) != nullptr;
  }
  // Counts nothing.
  [[nodiscard]] bool is_waived(std::string_view code, const Subject& subject) const { return skips(code, subject, 0); }
  [[nodiscard]] bool has_waivers() const { return list_->waivers_.has_any(*info_); }

  // `text` is a literal that completes "it needs ...". Reports show it if the check compares nothing.
  void needs(std::string_view text) const { counts().precondition = text; }

  [[nodiscard]] const CheckInfo& info() const { return *info_; }
  [[nodiscard]] CheckList& list() const { return *list_; }
  [[nodiscard]] std::uint64_t compared() const { return counts().compared; }
  [[nodiscard]] std::uint64_t violations() const { return counts().violations; }

 private:
  [[nodiscard]] CheckCounts& counts() const { return *counts_; }
  [[nodiscard]] Instant end_time() const { return ended_ ? *ended_ : list_->now(); }
  WaiverRecord* count_waived(std::string_view code, const Subject& subject, std::uint64_t count) const;
  [[gnu::noinline]] void pass_among_waivers(std::string_view code, const Subject& subject, std::uint64_t count) const;
  void fail_formatted(std::string_view code, const Subject& subject, fmt::string_view message,
                      fmt::format_args arguments) const;

  CheckList* list_;
  const CheckInfo* info_;
  CheckCounts* counts_;
  std::optional<Instant> begun_;
  std::optional<Instant> ended_;
};

}  // namespace squall::scenarios
