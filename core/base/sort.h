// A stable sort by key. std::stable_sort of libstdc++ 12 calls a deprecated function, which is an error under clang.
#pragma once

#include <algorithm>
#include <functional>
#include <numeric>
#include <vector>

namespace squall {

template <class T, class Key, class Less = std::less<>>
void stable_sort_by(std::vector<T>& items, Key key, Less less = {}) {
  std::vector<std::size_t> order(items.size());
  std::iota(order.begin(), order.end(), std::size_t{0});
  std::sort(order.begin(), order.end(), [&](std::size_t one, std::size_t other) {
    const auto& first = std::invoke(key, items[one]);
    const auto& second = std::invoke(key, items[other]);
    return one < other ? !less(second, first) : less(first, second);
  });
  std::vector<T> sorted;
  sorted.reserve(items.size());
  for (const std::size_t index : order) sorted.push_back(std::move(items[index]));
  items = std::move(sorted);
}

}  // namespace squall
