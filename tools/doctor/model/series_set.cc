#include "tools/doctor/model/series_set.h"

#include <algorithm>
#include <limits>

namespace squall::doctor {

const std::string* SeriesSet::intern(std::string_view text) {
  const auto found = texts_.lower_bound(text);
  return found != texts_.end() && *found == text ? &*found : &*texts_.emplace_hint(found, text);
}

Series& SeriesSet::series(std::string_view name, std::span<const Label> labels) {
  auto family = families_.find(name);
  if (family == families_.end()) family = families_.try_emplace(std::string{name}).first;

  // The hash is a sum, so that the order of the labels does not matter. A lookup allocates nothing.
  std::uint64_t hash = 0;
  std::size_t count = 0;
  for (const Label& label : labels) {
    if (label.value.empty()) continue;
    std::uint64_t one = 0xcbf29ce484222325;  // FNV-1a
    for (const std::string_view text : {label.name, label.value}) {
      for (const char c : text) one = (one ^ static_cast<unsigned char>(c)) * 0x100000001b3;
    }
    hash += (one ^ (one >> 29)) * 0xbf58476d1ce4e5b9;
    ++count;
  }
  for (auto [known, end] = family->second.by_label_hash.equal_range(hash); known != end; ++known) {
    Series& candidate = *known->second;
    const auto matches = [&candidate](const Label& label) { return candidate.label(label.name) == label.value; };
    if (candidate.labels().size() == count && std::ranges::all_of(labels, matches)) return candidate;
  }

  std::vector<StoredLabel> stored;
  stored.reserve(count);
  for (const Label& label : labels) {
    if (!label.value.empty()) stored.push_back({intern(label.name), intern(label.value)});
  }
  std::ranges::sort(stored, [](const StoredLabel& a, const StoredLabel& b) { return *a.name < *b.name; });
  Series& created = family->second.series.emplace_back(std::move(stored));
  family->second.by_label_hash.emplace(hash, &created);
  ++size_;
  return created;
}

bool SeriesSet::add(std::string_view name, std::span<const Label> labels, TimeMs time_ms, double value) {
  return series(name, labels).append(time_ms, value);
}

bool SeriesSet::add(std::string_view name, std::initializer_list<Label> labels, TimeMs time_ms, double value) {
  return add(name, std::span{labels.begin(), labels.size()}, time_ms, value);
}

void SeriesSet::copy_from(const SeriesSet& other, TimeMs from_ms) {
  std::vector<Label> labels;
  for (const auto& [name, family] : other.families_) {
    for (const Series& source : family.series) {
      if (source.empty() || source.last().time_ms < from_ms) continue;
      labels.clear();
      for (const StoredLabel& label : source.labels()) labels.push_back({*label.name, *label.value});
      Series& target = series(name, labels);
      for (const Sample& sample : source.samples({from_ms, std::numeric_limits<TimeMs>::max()})) {
        target.append(sample.time_ms, sample.value);
      }
    }
  }
}

void SeriesSet::merge(const SeriesSet& newer) { copy_from(newer, 0); }

void SeriesSet::drop_before(TimeMs time_ms) {
  SeriesSet kept;
  kept.copy_from(*this, time_ms);
  *this = std::move(kept);
}

std::vector<const Series*> SeriesSet::select(std::string_view name, std::initializer_list<Label> labels) const {
  std::vector<const Series*> found;
  const auto family = families_.find(name);
  if (family == families_.end()) return found;
  for (const Series& one : family->second.series) {
    const auto matches = [&one](const Label& label) { return one.label(label.name) == label.value; };
    if (!one.empty() && std::ranges::all_of(labels, matches)) found.push_back(&one);
  }
  return found;
}

bool SeriesSet::has(std::string_view name) const {
  const auto family = families_.find(name);
  return family != families_.end() && !std::ranges::all_of(family->second.series, &Series::empty);
}

std::vector<std::string_view> SeriesSet::names() const {
  std::vector<std::string_view> all;
  for (const auto& [name, family] : families_) all.emplace_back(name);
  return all;
}

std::optional<Window> SeriesSet::window() const {
  std::optional<Window> whole;
  for (const auto& [name, family] : families_) {
    for (const Series& one : family.series) {
      if (one.empty()) continue;
      if (!whole) whole = Window{one.first().time_ms, one.last().time_ms};
      whole->from_ms = std::min(whole->from_ms, one.first().time_ms);
      whole->to_ms = std::max(whole->to_ms, one.last().time_ms);
    }
  }
  return whole;
}

std::map<std::string_view, std::vector<const Series*>> by_label(std::span<const Series* const> all, std::string_view name) {
  std::map<std::string_view, std::vector<const Series*>> groups;
  for (const Series* one : all) groups[one->label(name)].push_back(one);
  return groups;
}

std::optional<double> total_increase(std::span<const Series* const> all, Window window) {
  std::optional<double> sum;
  for (const Series* one : all) {
    if (const std::optional<double> growth = one->increase(window)) sum = sum.value_or(0) + *growth;
  }
  return sum;
}

std::optional<double> total_rate(std::span<const Series* const> all, Window window) {
  const std::optional<double> sum = total_increase(all, window);
  if (!sum) return std::nullopt;
  return *sum / window.seconds();
}

}  // namespace squall::doctor
