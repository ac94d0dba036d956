// Reads and writes the JSON that Kafka keeps in znodes.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/json.h"

namespace squall::zookeeper {

// Reads untrusted bytes, which must be a JSON object whose numbers are 64-bit integers. A value of the wrong type reads as zero
// or empty and clears ok(), so callers check once, at the end.
class ZnodeReader {
 public:
  explicit ZnodeReader(ByteView bytes);

  [[nodiscard]] JsonView operator[](std::string_view key) const { return root_[key]; }

  // The value must exist and fit.
  template <std::integral T>
  [[nodiscard]] T integer(JsonView value) {
    const auto number = value.integer();
    if (number && std::in_range<T>(*number)) return static_cast<T>(*number);
    fail();
    return 0;
  }
  [[nodiscard]] std::string string(JsonView value);
  // A missing array or object reads as empty.
  [[nodiscard]] std::vector<JsonView> elements(JsonView array);
  [[nodiscard]] std::vector<std::pair<std::string_view, JsonView>> members(JsonView object);

  void fail() { ok_ = false; }
  [[nodiscard]] bool ok() const { return ok_; }

 private:
  Json root_;
  bool ok_;
};

// Returns the object as one line without spaces. Control characters are written as \u00XX.
[[nodiscard]] ByteBuffer znode_bytes(JsonView object);

}  // namespace squall::zookeeper
