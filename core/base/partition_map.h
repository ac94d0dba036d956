// A map by partition, in the order of topics and then of numbers, for what a broker holds by the hundred thousand.
//
// Neighbours share a row of sixty-four, and only rows are searched for. A default value (null, zero) stands for none.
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
    const auto& values = row->second.values;
    const std::size_t place = place_of(partition);
    return place < values.size() ? values[place] : none_;
  }
  [[nodiscard]] bool contains(const Topic& topic, PartitionIndex partition) const { return get(topic, partition) != none_; }
  // That of some partition of the topic.
  [[nodiscard]] const Value& any_of(const Topic& topic) const {
    const auto row = rows_.lower_bound(Sought{topic, first_row});
    if (row == rows_.end() || row->first.topic != topic) return none_;
    return *std::ranges::find_if(row->second.values, [](const Value& value) { return value != none_; });
  }

  void set(const Topic& topic, PartitionIndex partition, Value value) {
    if (value == none_) return erase(topic, partition);
    auto row = rows_.lower_bound(Sought{topic, row_of(partition)});
    if (row == rows_.end() || row->first.row != row_of(partition) || row->first.topic != topic) {
      row = rows_.emplace_hint(row, Key{topic, row_of(partition)}, Row{});
    }
    auto& [values, held] = row->second;
    const std::size_t place = place_of(partition);
    if (place >= values.size()) values.resize(place + 1);
    if (values[place] == none_) {
      ++held;
      ++size_;
    }
    values[place] = std::move(value);
  }
  void erase(const Topic& topic, PartitionIndex partition) {
    const auto row = rows_.find(Sought{topic, row_of(partition)});
    const std::size_t place = place_of(partition);
    if (row == rows_.end() || place >= row->second.values.size() || row->second.values[place] == none_) return;
    --size_;
    if (--row->second.held == 0) {
      rows_.erase(row);
    } else {
      row->second.values[place] = Value{};
    }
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
  static constexpr int row_bits = 6;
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
  // Invariant: `held` of the values are not none, and more than zero.
  struct Row {
    std::vector<Value> values{};
    std::int32_t held = 0;
  };

  static const Value none_;  // not a function's own: then each look-up would ask first whether it has been made

  // Of negative numbers, too: some come from the wire.
  static std::int32_t row_of(PartitionIndex partition) { return partition.value() >> row_bits; }
  static std::size_t place_of(PartitionIndex partition) {
    return static_cast<std::size_t>(partition.value() & (row_length - 1));
  }
  template <class Visit>
  static void visit_row(const Key& key, const Row& row, Visit& visit) {
    std::int32_t number = key.row * row_length;
    for (const Value& value : row.values) {
      if (value != none_) visit(key.topic, PartitionIndex{number}, value);
      ++number;
    }
  }

  std::map<Key, Row, Before> rows_;
  std::size_t size_ = 0;
};

template <class Topic, class Value>
const Value PartitionMap<Topic, Value>::none_{};

}  // namespace squall
