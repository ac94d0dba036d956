// Bytes as a specification gives them.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/base/bytes.h"

namespace squall::zookeeper {

// Pairs of hexadecimal digits; blanks are for the reader, and text between quotes stands for itself.
[[nodiscard]] inline ByteBuffer bytes_of(std::string_view notation) {
  const auto digit = [](char c) { return static_cast<std::uint8_t>(c <= '9' ? c - '0' : c - 'A' + 10); };
  ByteBuffer bytes;
  bool quoted = false;
  for (std::size_t i = 0; i < notation.size(); ++i) {
    if (notation[i] == '\'') {
      quoted = !quoted;
    } else if (quoted) {
      bytes.push_back(static_cast<std::uint8_t>(notation[i]));
    } else if (notation[i] != ' ') {
      const std::uint8_t high = digit(notation[i]);
      bytes.push_back(static_cast<std::uint8_t>(high << 4 | digit(notation[++i])));
    }
  }
  return bytes;
}

}  // namespace squall::zookeeper
