// `squall-broker format --add-scram`, in the syntax of `kafka-storage format` (KIP-900).
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "core/base/bytes.h"
#include "core/protocol/messages/metadata_records.h"

namespace squall::broker {

// Parses `SCRAM-SHA-256=[name=alice,password=secret]`. `random_salt` is used unless the text has one. An error never quotes
// the text.
[[nodiscard]] std::expected<protocol::UserScramCredentialRecord, std::string> parse_scram_option(std::string_view text,
                                                                                                 ByteView random_salt);

}  // namespace squall::broker
