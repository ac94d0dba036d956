// The quotas in the cluster's metadata, indexed for lookups on the request path.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/quotas/usage.h"
#include "core/base/bytes.h"
#include "raft/metadata/metadata_image.h"

namespace squall::broker {

enum class QuotaKind : std::uint8_t { produce, fetch, request, mutation };
inline constexpr std::array quota_kinds{QuotaKind::produce, QuotaKind::fetch, QuotaKind::request, QuotaKind::mutation};

// Its key in AlterClientQuotas.
[[nodiscard]] std::string_view quota_key(QuotaKind kind);

// The quota that applies to a client. All clients with the same `user` and `client_id` share it; a part that the quota's entity
// does not have is empty.
struct AppliedQuota {
  QuotaRate rate;
  std::string_view user;
  std::string_view client_id;
};

class QuotaTable {
 public:
  // Rebuilds the index if the image has other quotas. Values that the admin API would reject are skipped.
  void follow(const raft::MetadataImage& image) {
    if (!image.quotas.is_same_version(source_)) rebuild(image);
  }

  // The most specific one, in Kafka's order. The result points into the arguments.
  [[nodiscard]] std::optional<AppliedQuota> find(QuotaKind kind, std::string_view user, std::string_view client_id) const;
  [[nodiscard]] std::optional<QuotaRate> connection_rate(std::string_view host) const;

 private:
  // The values for named entities, for the default entity, and for quotas whose entity has no part of this type.
  template <class Value>
  struct ByName {
    std::map<std::string, Value, std::less<>> named;
    Value fallback{};
    Value absent{};
  };
  using ByClient = ByName<std::optional<QuotaRate>>;

  void rebuild(const raft::MetadataImage& image);
  void add(const protocol::ClientQuotaRecord& record);

  decltype(raft::MetadataImage::quotas) source_;
  std::array<ByName<ByClient>, quota_kinds.size()> by_user_;
  ByName<std::optional<QuotaRate>> by_address_;  // named by the address in binary
};

}  // namespace squall::broker
