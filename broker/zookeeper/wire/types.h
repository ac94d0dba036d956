// What ZooKeeper's records are made of: zxids, sessions, znodes' metadata and access lists (3.8, zookeeper.jute).
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/types.h"

namespace squall::zookeeper {

// The order of all writes of an ensemble: the epoch of the leader that made it, and its number there.
using Zxid = Strong<struct ZxidTag, std::int64_t>;
[[nodiscard]] constexpr Zxid make_zxid(std::int32_t epoch, std::uint32_t counter) {
  return Zxid{(std::int64_t{epoch} << 32) | std::int64_t{counter}};
}
[[nodiscard]] constexpr std::int32_t epoch_of(Zxid zxid) { return static_cast<std::int32_t>(zxid.value() >> 32); }
[[nodiscard]] constexpr std::uint32_t counter_of(Zxid zxid) { return static_cast<std::uint32_t>(zxid.value()); }
// In a notification's header, which belongs to no write.
inline constexpr Zxid no_zxid{-1};

using SessionId = Strong<struct SessionIdTag, std::int64_t>;
// A client that has none yet; the owner of a znode that is not ephemeral.
inline constexpr SessionId no_session{0};

// A znode's bytes. None at all is not the same as empty ones.
using Data = std::optional<ByteBuffer>;

// Who may do what. Our servers take `world:anyone` alone, and refuse what they would not enforce.
struct Id {
  std::string scheme{};
  std::string id{};
  static auto fields(auto& self) { return std::tie(self.scheme, self.id); }
  bool operator==(const Id&) const = default;
};
inline constexpr std::int32_t all_permissions = 31;  // read 1, write 2, create 4, delete 8, admin 16
struct Acl {
  std::int32_t permissions = all_permissions;
  Id id{"world", "anyone"};
  static auto fields(auto& self) { return std::tie(self.permissions, self.id); }
  bool operator==(const Acl&) const = default;
};

struct Stat {
  Zxid created_zxid{};        // czxid
  Zxid modified_zxid{};       // mzxid: the last create or setData
  std::int64_t created_ms{};  // ctime: the leader's wall clock
  std::int64_t modified_ms{};
  std::int32_t version = 0;           // counts setData
  std::int32_t children_version = 0;  // cversion: counts children made and removed
  std::int32_t acl_version = 0;
  SessionId ephemeral_owner{};
  std::int32_t data_length = 0;
  std::int32_t children = 0;
  Zxid children_zxid{};  // pzxid: the last child made or removed
  static auto fields(auto& self) {
    return std::tie(self.created_zxid, self.modified_zxid, self.created_ms, self.modified_ms, self.version,
                    self.children_version, self.acl_version, self.ephemeral_owner, self.data_length, self.children,
                    self.children_zxid);
  }
  bool operator==(const Stat&) const = default;
};

// In setData, delete and check: whatever version there is.
inline constexpr std::int32_t any_version = -1;

// The flags of a create. Containers and znodes with a time to live (4 to 6) are not supported.
enum class CreateMode : std::int32_t {
  persistent = 0,
  ephemeral = 1,
  persistent_sequential = 2,
  ephemeral_sequential = 3,
};
[[nodiscard]] constexpr bool is_known(CreateMode mode) { return static_cast<std::uint32_t>(mode) <= 3; }
[[nodiscard]] constexpr bool is_ephemeral(CreateMode mode) { return (static_cast<std::uint32_t>(mode) & 1U) != 0; }
[[nodiscard]] constexpr bool is_sequential(CreateMode mode) { return (static_cast<std::uint32_t>(mode) & 2U) != 0; }

}  // namespace squall::zookeeper
