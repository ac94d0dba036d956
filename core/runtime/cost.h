// What processor time is charged for by `World::charge`.
#pragma once

#include <cstddef>
#include <cstdint>

namespace squall::runtime {

// By unit. A hardware profile of the virtual world gives each its price.
enum class Cost : std::uint8_t {
  request,    // decoding, dispatching and answering one request
  partition,  // work per partition in a request
  record,     // work per record (validation, iteration)
  checksummed_byte,
  compressed_byte,
  decompressed_byte,
  connection,  // accepting or opening one
  // What decides how long a failover takes.
  metadata_record,   // of the metadata log, decided by a controller or replayed by a node
  replica_role,      // a replica begins to lead or to follow, in an epoch that is new to it
  opened_log,        // a partition's log, made or loaded
  told_partition,    // in LeaderAndIsr or UpdateMetadata: once for who says it, once for who hears it
  znode_answer,      // that the controller in ZooKeeper mode gets from the ensemble, and what it makes of it
  ensemble_message,  // that a server of an ensemble takes up, from a client or from another server
  role_update,       // a metadata change gives replicas of a broker new roles: once, whatever their number
};
inline constexpr std::size_t cost_count = 14;

}  // namespace squall::runtime
