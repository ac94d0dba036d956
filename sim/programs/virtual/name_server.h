// The name server of /etc/resolv.conf (RFC 1035). It has only the names whose addresses can change during a run.
#pragma once

#include <optional>
#include <string>

#include "core/base/bytes.h"
#include "sim/programs/host.h"

namespace squall::supervisor {

// In lower case, as the keys of `HostOptions::dns_records` are.
[[nodiscard]] std::string canonical_host_name(std::string name);
// Empty if the query is malformed.
[[nodiscard]] std::string queried_name(ByteView query);
// Empty unless the query is for one of `HostOptions::dns_records`.
[[nodiscard]] std::optional<ByteBuffer> dns_response(const HostOptions& options, ByteView query);

}  // namespace squall::supervisor
