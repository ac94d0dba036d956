// The `file` of a feed. Loading replaces its name by `{ name = "...", text = ["..."] }` on the same line, so the scenario's
// text, and with it every bundle, is self-contained.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>

#include "sim/scenario/language/properties.h"

namespace squall::scenarios {

inline constexpr std::size_t feed_file_bytes_max = 4 << 20;

// The TOML value that stands for the file.
[[nodiscard]] std::string embedded_feed_file(std::string_view name, std::string_view text);
// `read` must return more than `feed_file_bytes_max` bytes of a longer file.
[[nodiscard]] std::expected<std::string, LanguageError> embed_feed_files(std::string_view text, const std::string& file,
                                                                         const PropertiesReader& read);

}  // namespace squall::scenarios
