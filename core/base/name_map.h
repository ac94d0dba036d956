// A hash map from names to values, for look-ups on every request or event. A hit on a short name makes no call and no division.
// It cannot be iterated, so its order never reaches a trace. Pointers to values stay valid until their entry is erased.
// The hash is not keyed, so a server must not use it for names that clients choose.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/short_text.h"
#include "core/base/uint128.h"

namespace squall {

template <class Value>
class NameMap {
 public:
  [[nodiscard]] std::size_t size() const { return size_; }

  // Null if there is no entry.
  [[nodiscard]] const Value* find(std::string_view name) const { return value_of(name); }
  [[nodiscard]] Value* find(std::string_view name) { return value_of(name); }

  // Adds a default value if there is no entry.
  Value& operator[](std::string_view name) {
    Value* const known = value_of(name);
    return known != nullptr ? *known : add(name);
  }

  void erase(std::string_view name) {
    if (value_of(name) == nullptr) return;
    std::size_t slot = slot_of(name);
    slots_[slot].reset();
    --size_;
    // The entries after the gap may have probed past it.
    for (slot = (slot + 1) & mask_; slots_[slot] != nullptr; slot = (slot + 1) & mask_) place(std::move(slots_[slot]));
  }

  void clear() {
    slots_.clear();
    size_ = 0;
  }

 private:
  struct Entry {
    std::string name;
    Value value{};
  };
  static constexpr std::size_t slots_min = 16;

  [[nodiscard, gnu::always_inline]] static std::uint64_t mix(std::uint64_t value) {
    const uint128 product = static_cast<uint128>(value) * 0x9e3779b97f4a7c15U;
    return static_cast<std::uint64_t>(product) ^ static_cast<std::uint64_t>(product >> 64U);
  }
  [[nodiscard, gnu::always_inline]] static std::uint64_t hash_of(std::string_view name) {
    constexpr std::size_t word = sizeof(std::uint64_t);
    std::uint64_t hash = name.size();
    if (name.size() < word) {
      for (const char c : name) hash = hash << 8U | static_cast<unsigned char>(c);
      return mix(hash);
    }
    const std::size_t last = name.size() - word;
    for (std::size_t at = 0; at < last; at += word) hash = mix(hash ^ detail::load_word<std::uint64_t>(name.data() + at));
    return mix(hash ^ detail::load_word<std::uint64_t>(name.data() + last));
  }

  // The slot that holds `name`, or the free one where it belongs.
  [[nodiscard, gnu::always_inline]] std::size_t slot_of(std::string_view name) const {
    std::size_t slot = hash_of(name) & mask_;
    while (slots_[slot] != nullptr && !same_text(slots_[slot]->name, name)) slot = (slot + 1) & mask_;
    return slot;
  }
  [[nodiscard]] Value* value_of(std::string_view name) const {
    Entry* const entry = slots_.empty() ? nullptr : slots_[slot_of(name)].get();
    return entry == nullptr ? nullptr : &entry->value;
  }
  Value& place(std::unique_ptr<Entry> entry) {
    std::unique_ptr<Entry>& slot = slots_[slot_of(entry->name)];
    slot = std::move(entry);
    return slot->value;
  }
  [[gnu::noinline]] Value& add(std::string_view name) {
    if (2 * (size_ + 1) > slots_.size()) {
      auto old = std::exchange(slots_, std::vector<std::unique_ptr<Entry>>(std::max(slots_min, 2 * slots_.size())));
      mask_ = slots_.size() - 1;
      for (auto& entry : old) {
        if (entry != nullptr) place(std::move(entry));
      }
    }
    ++size_;
    return place(std::make_unique<Entry>(Entry{.name = std::string{name}}));
  }

  // Linear probing. Invariant: there are no slots, or `mask_` + 1 of them, a power of two, and at least half are free.
  std::vector<std::unique_ptr<Entry>> slots_;
  std::size_t mask_ = 0;
  std::size_t size_ = 0;
};

}  // namespace squall
