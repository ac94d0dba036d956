// Comparison and assignment of strings that are usually short and usually equal, such as topic names on the request path.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

namespace squall {

namespace detail {
template <class Word>
[[nodiscard]] Word load_word(const char* from) {
  Word word = 0;
  std::memcpy(&word, from, sizeof word);
  return word;
}

// Compares the first and the last word, which may overlap. `size` is between one and two words.
template <class Word>
[[nodiscard]] bool same_end_words(const char* left, const char* right, std::size_t size) {
  const std::size_t last = size - sizeof(Word);
  return load_word<Word>(left) == load_word<Word>(right) && load_word<Word>(left + last) == load_word<Word>(right + last);
}
}  // namespace detail

// The same as `left == right`, without a call to memcmp for 4 to 16 bytes.
[[nodiscard, gnu::always_inline]] inline bool same_text(std::string_view left, std::string_view right) {
  const std::size_t size = left.size();
  if (size != right.size()) return false;
  if (size >= 8 && size <= 16) return detail::same_end_words<std::uint64_t>(left.data(), right.data(), size);
  if (size >= 4 && size < 8) return detail::same_end_words<std::uint32_t>(left.data(), right.data(), size);
  return size == 0 || std::memcmp(left.data(), right.data(), size) == 0;
}

// The same as `to = from`, and cheaper if they are equal already.
[[gnu::always_inline]] inline void assign_text(std::string& to, std::string_view from) {
  if (!same_text(to, from)) to = from;
}

}  // namespace squall
