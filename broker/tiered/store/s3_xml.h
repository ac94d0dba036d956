// Reads the XML documents that S3 returns. All functions are pure and accept any input.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"

namespace squall::broker {

struct S3Element {
  std::string name{};
  std::string text{};
  std::vector<S3Element> children{};

  // The text of the first child called `child`; empty if there is none.
  [[nodiscard]] std::string_view value(std::string_view child) const;
};

// Nothing if the document is malformed, has a DOCTYPE, or is nested more than 16 deep.
// It may start with white space, which S3 sends while it completes an upload.
[[nodiscard]] std::optional<S3Element> parse_s3_xml(std::string_view document);

// Parses a time in UTC such as 2009-10-12T17:50:30.000Z. The fraction is optional.
[[nodiscard]] std::optional<WallTime> parse_s3_time(std::string_view text);

[[nodiscard]] std::string s3_xml_escaped(std::string_view text);

}  // namespace squall::broker
