// The name of a file in its directory, in sixteen bytes. Short ones stand inside; long ones are kept once for a whole disk:
// most are those of first segments, the same in every log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <set>
#include <string>
#include <string_view>

namespace squall::sim {

class Name {
 public:
  using Kept = std::set<std::string, std::less<>>;

  // `kept` outlives it.
  Name(std::string_view text, Kept& kept) {
    if (text.size() <= sizeof text_) {
      std::memcpy(text_, text.data(), text.size());
      size_ = static_cast<std::uint8_t>(text.size());
      return;
    }
    const auto known = kept.find(text);
    const std::string* const place = known != kept.end() ? &*known : &*kept.emplace(text).first;
    std::memcpy(text_, &place, sizeof place);
    size_ = is_kept;
  }

  [[nodiscard]] std::string_view text() const {
    if (size_ != is_kept) return {text_, size_};
    const std::string* place = nullptr;
    std::memcpy(&place, text_, sizeof place);
    return *place;
  }

  struct Order {
    using is_transparent = void;
    bool operator()(const Name& a, const Name& b) const { return a.text() < b.text(); }
    bool operator()(const Name& a, std::string_view b) const { return a.text() < b; }
    bool operator()(std::string_view a, const Name& b) const { return a < b.text(); }
  };

 private:
  static constexpr std::uint8_t is_kept = 255;

  char text_[15] = {};
  std::uint8_t size_ = 0;
};

static_assert(sizeof(Name) == 16);

}  // namespace squall::sim
