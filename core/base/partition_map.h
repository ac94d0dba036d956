// A map by partition, in the order of topics and then of numbers, for what a broker holds by the hundred thousand.
//
// A row covers 512 partition numbers and stores only those that have a value, because one broker or one fetch session has few
// of a topic's partitions. A default value (null, zero) stands for none.
// References are good until something is set or erased.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include "core/base/types.h"

namespace squall {

template <class Topic, class Value>
class PartitionMap {
 public:
  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] std::size_t size() const { return size_; }

  [[nodiscard]] const Value& get(const Topic& topic, PartitionIndex partition) const {
    const auto row = rows_.find(Sought{topic, row_of(partition)});
    if (row == rows_.end()) return none_;
    const std::size_t at = row->second.position_of(place_of(partition));
    return row->second.has(at, place_of(partition)) ? row->second.values[at] : none_;
  }
  [[nodiscard]] bool contains(const Topic& topic, PartitionIndex partition) const { return get(topic, partition) != none_; }
  // That of some partition of the topic.
  [[nodiscard]] const Value& any_of(const Topic& topic) const {
    const auto row = rows_.lower_bound(Sought{topic, first_row});
    if (row == rows_.end() || row->first.topic != topic) return none_;
    return row->second.values.front();
  }

  void set(const Topic& topic, PartitionIndex partition, Value value) {
    if (value == none_) return erase(topic, partition);
    auto row = rows_.lower_bound(Sought{topic, row_of(partition)});
    if (row == rows_.end() || row->first.row != row_of(partition) || row->first.topic != topic) {
      row = rows_.emplace_hint(row, Key{topic, row_of(partition)}, Row{});
    }
    auto& [places, values] = row->second;
    const std::size_t at = row->second.position_of(place_of(partition));
    if (row->second.has(at, place_of(partition))) {
      values[at] = std::move(value);
      return;
    }
    places.insert(places.begin() + static_cast<std::ptrdiff_t>(at), place_of(partition));
    values.insert(values.begin() + static_cast<std::ptrdiff_t>(at), std::move(value));
    ++size_;
  }
  void erase(const Topic& topic, PartitionIndex partition) {
    const auto row = rows_.find(Sought{topic, row_of(partition)});
    if (row == rows_.end()) return;
    auto& [places, values] = row->second;
    const std::size_t at = row->second.position_of(place_of(partition));
    if (!row->second.has(at, place_of(partition))) return;
    --size_;
    places.erase(places.begin() + static_cast<std::ptrdiff_t>(at));
    values.erase(values.begin() + static_cast<std::ptrdiff_t>(at));
    if (values.empty()) rows_.erase(row);
  }
  void clear() {
    rows_.clear();
    size_ = 0;
  }

  // Calls `visit(topic, partition, value)` for each, in order. The map is not to be changed meanwhile.
  template <class Visit>
  void for_each(Visit visit) const {
    for (const auto& [key, row] : rows_) visit_row(key, row, visit);
  }
  template <class Visit>
  void for_each_of(const Topic& topic, Visit visit) const {
    for (auto row = rows_.lower_bound(Sought{topic, first_row}); row != rows_.end() && row->first.topic == topic; ++row) {
      visit_row(row->first, row->second, visit);
    }
  }

 private:
  static constexpr int row_bits = 9;
  static constexpr std::int32_t row_length = 1 << row_bits;
  static constexpr std::int32_t first_row = std::numeric_limits<std::int32_t>::min();

  struct Key {
    Topic topic;
    std::int32_t row;
  };
  struct Sought {
    const Topic& topic;
    std::int32_t row;
  };
  struct Before {
    using is_transparent = void;
    template <class Left, class Right>
    bool operator()(const Left& left, const Right& right) const {
      const auto order = left.topic <=> right.topic;
      return order < 0 || (order == 0 && left.row < right.row);
    }
  };
  // Invariant: it is not empty, `places` rises, and each has its value, which is not none.
  struct Row {
    std::vector<std::uint16_t> places{};
    std::vector<Value> values{};

    [[nodiscard]] bool has(std::size_t at, std::uint16_t place) const { return at < places.size() && places[at] == place; }
    // Where the place is, or would be inserted.
    [[nodiscard]] std::size_t position_of(std::uint16_t place) const {
      if (has(place, place)) return place;
      if (places.empty() || places.back() < place) return places.size();
      std::size_t first = 0;
      for (std::size_t count = places.size(); count > 1;) {  // without a branch that depends on the data
        const std::size_t half = count / 2;
        first += places[first + half - 1] < place ? half : 0;
        count -= half;
      }
      return first;
    }
  };

  static const Value none_;  // not a function's own: then each look-up would ask first whether it has been made

  // Of negative numbers, too: some come from the wire.
  static std::int32_t row_of(PartitionIndex partition) { return partition.value() >> row_bits; }
  static std::uint16_t place_of(PartitionIndex partition) {
    return static_cast<std::uint16_t>(partition.value() & (row_length - 1));
  }
  template <class Visit>
  static void visit_row(const Key& key, const Row& row, Visit& visit) {
    for (std::size_t at = 0; at < row.places.size(); ++at) {
      visit(key.topic, PartitionIndex{(key.row * row_length) + row.places[at]}, row.values[at]);
    }
  }

  std::map<Key, Row, Before> rows_;
  std::size_t size_ = 0;
};

template <class Topic, class Value>
const Value PartitionMap<Topic, Value>::none_{};

}  // namespace squall
