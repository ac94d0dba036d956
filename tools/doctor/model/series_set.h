// Time series by name and labels. Names are those of docs/reference/metrics.md, with their suffix (_total, _sum, _count or
// _bucket), and each series has an `instance` label. Not thread-safe.
#pragma once

#include <deque>
#include <initializer_list>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "tools/doctor/model/series.h"

namespace squall::doctor {

struct Label {
  std::string_view name;
  std::string_view value;
};

// Move-only. References to series and label text stay valid until drop_before(), also after a move.
class SeriesSet {
 public:
  SeriesSet() = default;
  SeriesSet(SeriesSet&&) = default;
  SeriesSet& operator=(SeriesSet&&) = default;

  // Finds or creates a series. The order of the labels does not matter, and an empty value is the same as no label.
  Series& series(std::string_view name, std::span<const Label> labels);
  // Returns the result of Series::append().
  bool add(std::string_view name, std::span<const Label> labels, TimeMs time_ms, double value);
  bool add(std::string_view name, std::initializer_list<Label> labels, TimeMs time_ms, double value);
  // Appends the samples of `newer` that come after those already stored.
  void merge(const SeriesSet& newer);
  // Frees older samples, and the series and labels that are left without any.
  void drop_before(TimeMs time_ms);

  // Returns the series that have samples and all of these labels, in the order of their creation. Takes linear time.
  [[nodiscard]] std::vector<const Series*> select(std::string_view name, std::initializer_list<Label> labels = {}) const;
  [[nodiscard]] bool has(std::string_view name) const;
  [[nodiscard]] std::vector<std::string_view> names() const;  // sorted
  [[nodiscard]] std::size_t size() const { return size_; }    // number of series
  // From the first to the last sample. Empty without samples. Takes linear time.
  [[nodiscard]] std::optional<Window> window() const;

 private:
  struct Family {
    std::deque<Series> series;
    std::unordered_multimap<std::uint64_t, Series*> by_label_hash;
  };

  const std::string* intern(std::string_view text);
  void copy_from(const SeriesSet& other, TimeMs from_ms);

  std::set<std::string, std::less<>> texts_;
  std::map<std::string, Family, std::less<>> families_;
  std::size_t size_ = 0;
};

// Groups series by the value of one label.
[[nodiscard]] std::map<std::string_view, std::vector<const Series*>> by_label(std::span<const Series* const> all,
                                                                              std::string_view name);
// The growth of several counters together, in total and per second of the window. Each is empty if no counter has a value.
[[nodiscard]] std::optional<double> total_increase(std::span<const Series* const> all, Window window);
[[nodiscard]] std::optional<double> total_rate(std::span<const Series* const> all, Window window);

}  // namespace squall::doctor
