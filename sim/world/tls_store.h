// Key stores and trust stores of the simulator: text that a harness writes to a simulated disk, or puts into `ssl.keystore.key`
// and `ssl.truststore.certificates`. Each line is one entry, and times are wall-clock milliseconds:
//
//   certificate|SUBJECT|ISSUER|NOT_BEFORE|NOT_AFTER|HOST,HOST
//   authority|NAME
//
// A certificate is trusted if the trust store has an authority with its issuer's name. Passwords are not modelled.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/time.h"

namespace squall::sim {

// No field may contain '|' or a line break.
struct SimCertificate {
  std::string subject;
  std::string issuer;
  std::vector<std::string> hosts{};
  WallTime not_before{};
  WallTime not_after = WallTime::max();
  bool operator==(const SimCertificate&) const = default;
};

struct SimStore {
  std::optional<SimCertificate> certificate;  // the first one
  std::vector<std::string> authorities;
};

[[nodiscard]] std::string key_store_text(const SimCertificate& certificate);
[[nodiscard]] std::string trust_store_text(const std::vector<std::string>& authorities);
[[nodiscard]] std::expected<SimStore, std::string> parse_sim_store(std::string_view text);

// Empty parts are kept.
[[nodiscard]] std::vector<std::string_view> split_tls_text(std::string_view text, char separator);

}  // namespace squall::sim
