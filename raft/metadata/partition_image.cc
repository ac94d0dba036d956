#include "raft/metadata/partition_image.h"

#include <array>
#include <vector>

namespace squall::raft {
namespace {

std::uint64_t hash_of_partition(const PartitionImage& partition) {
  std::uint64_t hash = 0;
  const auto add = [&hash](std::int64_t value) {
    hash = (hash + static_cast<std::uint64_t>(value) + 1) * 0x9E37'79B9'7F4A'7C15;
  };
  for (const NodeId node : partition.replicas) add(node.value());
  for (const NodeId node : partition.in_sync_replicas) add(node.value());
  for (const Uuid& directory : partition.directories.ids()) add(static_cast<std::int64_t>(directory.least_significant));
  add(partition.leader.value());
  add(partition.leader_epoch.value());
  add(partition.partition_epoch);
  return hash;
}

}  // namespace

// The cache has two slots for each hash. A miss costs only memory, so no caller can tell what it holds.
PartitionList::Entry PartitionList::share(PartitionImage partition) {
  constexpr unsigned hash_bits = 13;
  thread_local std::vector<std::array<SharedNode<Held>, 2>> cache(std::size_t{1} << hash_bits);  // allowed: only saves memory
  auto& [newer, older] = cache[hash_of_partition(partition) >> (64U - hash_bits)];
  if (newer && newer->partition == partition) return {newer};
  std::swap(newer, older);
  if (!newer || newer->partition != partition) newer = SharedNode<Held>{new Held{std::move(partition)}};
  return {newer};
}

}  // namespace squall::raft
