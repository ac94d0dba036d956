// Checks certificates against revocation lists (RFC 5280, section 6.3), from a file or from their distribution points.
// As in Java, a certificate whose status is unknown is rejected, and a trust anchor is not checked.
#pragma once

#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/linux/tls/openssl.h"
#include "core/runtime/tls.h"
#include "core/runtime/world.h"

namespace squall::runtime {

using RevocationLists = std::vector<std::shared_ptr<X509_CRL>>;

// Reads one or more lists in PEM or DER. Signatures are checked when a list is used.
[[nodiscard]] std::expected<RevocationLists, std::string> parse_revocation_lists(std::string_view content);

// Logic thread only.
class RevocationChecker {
 public:
  RevocationChecker(World& world, RevocationLists from_file, const TlsSettings& settings);

  // May wait. `chain` is verified, so only a trusted authority can make this node fetch a URL. It starts with the leaf.
  [[nodiscard]] std::optional<TlsError> check(const std::vector<X509*>& chain);

 private:
  struct Download;

  [[nodiscard]] std::optional<TlsError> check_one(X509& certificate, X509& issuer);
  [[nodiscard]] std::expected<RevocationLists, std::string> lists_at(const std::string& url);

  World& world_;
  RevocationLists from_file_;
  bool fetches_;
  bool leaf_only_;
  std::map<std::string, std::shared_ptr<Download>> downloads_;  // by URL
};

}  // namespace squall::runtime
