// The zoo.cfg keys of ZooKeeper 3.8 that this server does not implement, and what ignoring each would cost.
#pragma once

#include <cstdint>
#include <string_view>

namespace squall::zookeeper {

struct IgnoredKey {
  enum class Kind : std::uint8_t {
    harmless,     // tunes the JVM server, or turns off what does not exist here: ignored silently
    unsupported,  // a missing feature, whose absence costs no safety: ignored with a warning
    unsafe,       // a missing protection: the server does not start
    unknown,      // ignored with a warning
  };
  Kind kind = Kind::unknown;
  std::string_view reason;
};

// `has_peers`: the server is part of an ensemble.
[[nodiscard]] IgnoredKey classify_ignored_key(std::string_view key, std::string_view value, bool has_peers);

// As Java's Boolean.parseBoolean: "true" in any case.
[[nodiscard]] bool is_true_flag(std::string_view value);

}  // namespace squall::zookeeper
