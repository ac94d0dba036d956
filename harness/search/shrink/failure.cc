#include "harness/search/shrink/failure.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace squall::scenarios {
namespace {

constexpr std::array<std::string_view, 3> demands_many{"nothing_asserts", "expected_events", "stays_available"};

// The words without a digit: nodes, partitions, times and lines of files have one.
std::string plain_words(std::string_view sentence) {
  std::string plain;
  while (!sentence.empty()) {
    const std::size_t end = std::min(sentence.find(' '), sentence.size());
    const std::string_view word = sentence.substr(0, end);
    if (word.find_first_of("0123456789") == std::string_view::npos) plain += std::string{word} + " ";
    sentence.remove_prefix(std::min(end + 1, sentence.size()));
  }
  return plain;
}

}  // namespace

bool same_failure(const Failure& one, const Failure& other) {
  if (one.check != other.check) return false;
  return std::ranges::find(demands_many, one.check) == demands_many.end() || plain_words(one.what) == plain_words(other.what);
}

}  // namespace squall::scenarios
