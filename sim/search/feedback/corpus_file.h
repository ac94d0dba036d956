// A corpus as text: one recipe per line, in JSON (docs/reference/fuzz.md).
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "sim/search/generator/choices.h"

namespace squall::tools {

[[nodiscard]] std::string corpus_text(const std::vector<generator::Recipe>& recipes);
// The error names the line.
[[nodiscard]] std::expected<std::vector<generator::Recipe>, std::string> parse_corpus(std::string_view text);
[[nodiscard]] std::vector<generator::Recipe> built_in_corpus();

}  // namespace squall::tools
