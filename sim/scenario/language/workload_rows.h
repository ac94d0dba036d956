// The headings and rows of [[workload]] that several features use.
#pragma once

#include "sim/scenario/language/keys.h"

namespace squall::scenarios::schema {

inline constexpr KindSet producers = kinds(WorkloadKind::produce);
inline constexpr KindSet consumers = kinds(WorkloadKind::consume);
inline constexpr KindSet writers = producers | kinds(WorkloadKind::table, WorkloadKind::transactions);

inline constexpr Heading workload_keys{
    "workload",
    "[[workload]]: clients of one kind. Set exactly one of `produce`, `consume`, `transactions`, "
    "`admin`, `znodes`, `table` and `feed`"};
inline constexpr Heading client_keys{"client library", "[[workload]] with `produce`, `consume`, `table` or `transactions`",
                                     writers | consumers};

void add_compression(Keys& keys, ProduceSpec& spec);
void add_record_size(Keys& keys, ProduceSpec& spec, std::int64_t most);
void add_batching(Keys& keys, ProduceSpec& spec, std::int64_t size_max = 64 << 20, Duration linger_max = Duration::max());
void add_delivery_timeout(Keys& keys, ProduceSpec& spec, std::string_view help, Duration most = Duration::max());
void add_max_bytes(Keys& keys, ConsumeSpec& spec, std::string_view help);

// For a kind that is always idempotent: reports `key` if it is `acks` or `idempotence`.
void reject_if_delivery_key(Section& section, KeyName key);

}  // namespace squall::scenarios::schema
