#include "broker/zookeeper/controller/json.h"

#include <array>

namespace squall::zookeeper {
namespace {

// Stored znodes spell these escapes differently from the library. Their bytes enter the trace hash, so the spelling is kept.
std::string with_stored_escapes(std::string_view text) {
  static constexpr std::array<std::pair<std::string_view, std::string_view>, 7> spellings{{{"\\\\", "\\\\"},
                                                                                           {"\\b", "\\u0008"},
                                                                                           {"\\t", "\\u0009"},
                                                                                           {"\\n", "\\u000a"},
                                                                                           {"\\f", "\\u000c"},
                                                                                           {"\\r", "\\u000d"},
                                                                                           {"\\u007f", "\x7f"}}};
  std::string stored;
  while (!text.empty()) {
    std::pair next{text.substr(0, 1), text.substr(0, 1)};
    for (const auto& spelling : spellings) {
      if (text.starts_with(spelling.first)) next = spelling;
    }
    stored += next.second;
    text.remove_prefix(next.first.size());
  }
  return stored;
}

}  // namespace

ZnodeReader::ZnodeReader(ByteView bytes)
    : root_{Json::parse(as_text(bytes), {.integers_only = true, .keep_invalid_utf8 = true}).value_or(Json{})},
      ok_{root_.is_object()} {}

std::string ZnodeReader::string(JsonView value) {
  const auto text = value.string();
  if (!text) fail();
  return std::string{text.value_or("")};
}

std::vector<JsonView> ZnodeReader::elements(JsonView array) {
  if (array.exists() && !array.is_array()) fail();
  return array.elements();
}

std::vector<std::pair<std::string_view, JsonView>> ZnodeReader::members(JsonView object) {
  if (object.exists() && !object.is_object()) fail();
  return object.members();
}

ByteBuffer znode_bytes(JsonView object) {
  std::string text = object.dump({.keep_invalid_utf8 = true});
  if (text.contains('\\')) text = with_stored_escapes(text);
  const ByteView bytes = as_bytes(text);
  return {bytes.begin(), bytes.end()};
}

}  // namespace squall::zookeeper
