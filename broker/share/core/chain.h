// `and_then` and `transform` for std::expected, which lacks them in Debian's standard library.
#pragma once

#include <expected>
#include <type_traits>
#include <utility>

namespace squall::broker::share {

template <class Value, class Error, class Next>
[[nodiscard]] auto and_then(const std::expected<Value, Error>& result, const Next& next) {
  if constexpr (std::is_void_v<Value>)
    return result ? next() : std::unexpected(result.error());
  else
    return result ? next(*result) : std::unexpected(result.error());
}

template <class Value, class Error, class Convert>
[[nodiscard]] auto transformed(const std::expected<Value, Error>& result, const Convert& convert) {
  return and_then(result,
                  [&](const auto&... value) { return std::expected<decltype(convert(value...)), Error>{convert(value...)}; });
}

}  // namespace squall::broker::share
