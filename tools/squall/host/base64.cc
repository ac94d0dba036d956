#include "tools/squall/host/base64.h"

#include <boost/beast/core/detail/base64.hpp>

namespace squall::tools {

namespace beast_base64 = boost::beast::detail::base64;

std::string to_base64(ByteView bytes) {
  std::string text(beast_base64::encoded_size(bytes.size()), '\0');
  beast_base64::encode(text.data(), bytes.data(), bytes.size());
  return text;
}

std::optional<ByteBuffer> from_base64(std::string_view text) {
  if (text.size() % 4 != 0) return std::nullopt;
  ByteBuffer bytes(beast_base64::decoded_size(text.size()));
  const auto [written, used] = beast_base64::decode(bytes.data(), text.data(), text.size());
  const std::string_view rest = text.substr(used);
  if (!rest.empty() && rest != "=" && rest != "==") return std::nullopt;
  bytes.resize(written);
  return bytes;
}

}  // namespace squall::tools
