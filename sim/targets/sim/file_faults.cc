// Faults that corrupt or remove single files of a log, and report the place.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/plural.h"
#include "core/log/files.h"
#include "core/log/partition/leader_epochs.h"
#include "core/log/topic_partition.h"
#include "core/protocol/record_batch.h"
#include "raft/metadata/metadata_topic.h"
#include "raft/shell/snapshot_file.h"
#include "sim/model/content/stored_batch_walk.h"
#include "sim/targets/sim/simulated_faults.h"

namespace squall::scenarios {
namespace {

struct StoredFile {
  sim::Disk* disk = nullptr;
  std::string path;
};

struct ByteSpan {
  std::uint64_t from = 0;
  std::uint64_t to = 0;
};

struct LocatedBatch {
  ByteSpan bytes;
  Offset start = no_offset;
  Offset end = no_offset;
};

constexpr ByteSpan base_offset_field{0, 8};
constexpr ByteSpan length_field{8, 12};
constexpr ByteSpan leader_epoch_field{12, 16};
constexpr ByteSpan magic_field{16, 17};

std::string_view last_component(std::string_view path) { return path.substr(path.rfind('/') + 1); }
std::string_view log_name_of(std::string_view path) { return last_component(path.substr(0, path.rfind('/'))); }

// The value of the parameter `file` that selects this file; empty if none does.
std::string_view file_class(std::string_view path) {
  if (!log::parse_directory_name(log_name_of(path))) return {};
  const bool is_metadata = log_name_of(path) == raft::metadata_log_name;
  if (path.ends_with(log::log_suffix)) return is_metadata ? "metadata_log" : "segment";
  const auto snapshot = raft::parse_snapshot_file_name(last_component(path));
  return is_metadata && snapshot && *snapshot != raft::bootstrap_snapshot ? "metadata_snapshot" : "";
}

std::optional<StoredFile> sample_file(sim::Node& node, std::string_view wanted, Random& random) {
  std::vector<StoredFile> files;
  for (const auto& disk : node.disks()) {
    disk->names().for_each_file([&](const std::string& path, const sim::Inode& inode) {
      if (inode.image.size() > 0 && file_class(path) == wanted) files.push_back({disk.get(), path});
    });
  }
  if (files.empty()) return std::nullopt;
  return files[random.below(files.size())];
}

// Generated records stay references, so this is cheap even for a preloaded segment.
sim::Extents content_of(const StoredFile& file) {
  const sim::InodeRef inode = file.disk->names().find(file.path);
  return inode ? inode->image.slice(0, inode->image.size()) : sim::Extents{};
}

// The batches before the first one whose frame is corrupt.
std::vector<LocatedBatch> locate_batches(const sim::Extents& content) {
  std::vector<LocatedBatch> batches;
  std::uint64_t position = 0;
  walk_stored_batches(content, [&](const protocol::RecordBatchView& batch, bool is_intact) {
    // An earlier fault may have raised the base offset.
    const bool is_plausible = batch.base_offset() >= Offset{0} && batch.base_offset() < Offset{std::int64_t{1} << 62U};
    if (is_intact && is_plausible)
      batches.push_back({{position, position + batch.size_bytes()}, batch.base_offset(), batch.next_offset()});
    position += batch.size_bytes();
    return true;
  });
  return batches;
}

ByteSpan field_span(std::string_view field, std::uint64_t batch_bytes) {
  if (field == "offset") return base_offset_field;
  if (field == "length") return length_field;
  if (field == "epoch") return leader_epoch_field;
  if (field == "magic") return magic_field;
  return {field == "records" ? magic_field.to : 0, batch_bytes};
}

bool is_in_one_epoch(const StoredFile& file, Offset first, Offset second) {
  const auto bytes =
      file.disk->peek(log::parent_of(file.path) + "/" + std::string{log::epoch_checkpoint_name}).value_or(ByteBuffer{});
  const auto epochs = log::LeaderEpochs::parse(as_text(bytes));
  return !epochs || epochs->at(first) == epochs->at(second);
}

// Whether a changed base offset leaves the batch in order and in its epoch. `intact` has the offsets before the change.
bool fits_offset_gap(const StoredFile& file, const LocatedBatch& intact) {
  const std::vector<LocatedBatch> batches = locate_batches(content_of(file));
  const auto begins = [](const LocatedBatch& batch) { return batch.bytes.from; };
  const auto moved = std::ranges::find(batches, intact.bytes.from, begins);
  if (moved == batches.end() || moved->start == intact.start || !is_in_one_epoch(file, intact.start, moved->start))
    return false;
  if (moved->start > intact.start) {
    const auto next = std::ranges::find(batches, intact.bytes.to, begins);
    return next != batches.end() && moved->end <= next->start;
  }
  if (intact.bytes.from == 0) return log::segment_file_name(moved->start, log::log_suffix) >= last_component(file.path);
  const auto previous = std::ranges::find(batches, intact.bytes.from, [](const LocatedBatch& batch) { return batch.bytes.to; });
  return previous != batches.end() && previous->end <= moved->start;
}

// Call right after the flip of the byte `at`.
StoredDamage describe_flip(const StoredFile& file, const LocatedBatch& batch, std::uint64_t at) {
  const auto lies_in = [&](ByteSpan field) { return at - batch.bytes.from >= field.from && at - batch.bytes.from < field.to; };
  const bool is_snapshot = file_class(file.path) == "metadata_snapshot";
  const bool misleads = !is_snapshot && (lies_in(base_offset_field) || lies_in(leader_epoch_field));
  // The whole batch is compared, so that other records at this place do not pass for the corrupt ones.
  const auto stored = [file, span = batch.bytes] {
    const sim::InodeRef inode = file.disk->names().find(file.path);
    return inode && inode->image.size() >= span.to ? inode->image.copy(span.from, span.to - span.from) : ByteBuffer{};
  };
  return {.log = std::string{log_name_of(file.path)},
          .kind = misleads ? StoredDamage::Kind::offset_or_epoch : StoredDamage::Kind::detectable,
          .batch_end = is_snapshot ? no_offset : batch.end,
          .is_on_disk = [stored, corrupt = stored()] { return stored() == corrupt; },
          .batch_start = batch.start,
          .is_in_epoch = !is_snapshot && lies_in(leader_epoch_field),
          .fits_gap = misleads && fits_offset_gap(file, batch)};
}

// Tells whether a segment still has bytes that are no intact batch. Only a change of those bytes makes it parse the file again.
class CorruptSegmentTest {
 public:
  explicit CorruptSegmentTest(StoredFile file) : file_{std::move(file)} {}

  bool operator()() {
    const sim::InodeRef inode = is_repaired_ ? nullptr : file_.disk->names().find(file_.path);
    if (inode == nullptr) return false;
    const auto& image = inode->image;
    if (image.has_latent_faults()) return true;  // the page cache still hides them
    if (!corrupt_.empty() && position_ + corrupt_.size() <= image.size() &&
        image.slice(position_, corrupt_.size()).common_prefix(corrupt_) == corrupt_.size())
      return true;
    const sim::Extents bytes = content_of(file_);
    position_ = 0;
    Offset end{0};
    for (const LocatedBatch& batch : locate_batches(bytes)) {
      if (batch.bytes.from != position_ || batch.start < end) break;
      position_ = batch.bytes.to;
      end = batch.end;
    }
    corrupt_ = bytes.slice(position_, bytes.size() - position_);
    is_repaired_ = corrupt_.empty();
    return !is_repaired_;
  }

 private:
  StoredFile file_;
  std::uint64_t position_ = 0;
  sim::Extents corrupt_;  // from `position_` on
  bool is_repaired_ = false;
};

}  // namespace

std::optional<StoredDamage> describe_last_flip(sim::Disk& disk) {
  const sim::Disk::Flip& flip = disk.flips().back();
  // A cleaned or moved segment has batches too.
  if (!last_component(flip.path).contains(log::log_suffix) && file_class(flip.path).empty())
    return StoredDamage{.log = {}, .kind = StoredDamage::Kind::auxiliary_file};
  if (file_class(flip.path).empty()) return std::nullopt;
  sim::Extents before = content_of({&disk, flip.path});
  ByteBuffer byte = before.copy(flip.at, 1);
  byte.front() ^= flip.mask;
  before.write(sim::Extents{std::move(byte)}, flip.at);
  for (const LocatedBatch& batch : locate_batches(before)) {
    if (flip.at >= batch.bytes.from && flip.at < batch.bytes.to) return describe_flip({&disk, flip.path}, batch, flip.at);
  }
  return std::nullopt;
}

std::optional<StoredDamage> describe_lost_write(sim::Disk& disk, const std::string& path) {
  const std::string directory = log::parent_of(path);
  const sim::InodeRef inode = disk.names().find(directory);
  if (inode == nullptr || !log::parse_directory_name(log_name_of(path))) return std::nullopt;
  StoredDamage damage{.log = std::string{log_name_of(path)}, .kind = StoredDamage::Kind::lost_write};
  if (path.ends_with(log::log_suffix)) {
    damage.is_on_disk = CorruptSegmentTest{{&disk, path}};
    return damage;
  }
  // The broker may have used the file, and then have written its wrong content to others.
  damage.is_outside_batches = true;
  damage.is_on_disk = [&disk, directory, id = inode->id] {
    const sim::InodeRef now = disk.names().find(directory);
    return now != nullptr && now->id == id;
  };
  return damage;
}

std::optional<AppliedFault> corrupt_batches(const FaultSpec& spec, std::string_view wanted, sim::Node& node, Random& random) {
  AppliedFault fault{};
  for (std::uint64_t left = sample_count(spec, "flips", random); left > 0; --left) {
    const std::optional<StoredFile> file = sample_file(node, wanted, random);
    if (!file) break;
    std::vector<LocatedBatch> batches = locate_batches(content_of(*file));
    // A second flip in one batch could undo the first.
    std::erase_if(batches, [&](const LocatedBatch& batch) {
      return std::ranges::any_of(file->disk->flips(), [&](const sim::Disk::Flip& flip) {
        return flip.path == file->path && flip.at >= batch.bytes.from && flip.at < batch.bytes.to;
      });
    });
    if (batches.empty()) continue;
    const LocatedBatch& batch = batches[random.below(batches.size())];
    const ByteSpan field = field_span(spec.value("field").draw_word(random), batch.bytes.to - batch.bytes.from);
    const std::uint64_t at = batch.bytes.from + field.from + random.below(field.to - field.from);
    const auto mask = static_cast<std::uint8_t>(1U << random.below(8));
    fault.id = file->disk->rot(file->path, at, mask);
    fault.damage.push_back(describe_flip(*file, batch, at));
    fault.description =
        fmt::format("{} flipped on {}, last in byte {} of the batch at byte {} of {}", counted(fault.damage.size(), "bit"),
                    node.name(), at - batch.bytes.from, batch.bytes.from, file->path);
  }
  if (fault.damage.empty()) return std::nullopt;
  return fault;
}

std::optional<AppliedFault> lose_file(const FaultSpec& spec, sim::Node& node, Random& random) {
  const std::string wanted = spec.value("file").draw_word(random);
  const std::optional<StoredFile> file = sample_file(node, wanted == "partition" ? "segment" : wanted, random);
  if (!file) return std::nullopt;
  const std::string path = wanted == "partition" ? file->path.substr(0, file->path.rfind('/')) : file->path;
  AppliedFault fault{.id = file->disk->lose(path), .description = fmt::format("{} loses {}", node.name(), path)};
  fault.damage.push_back({.log = std::string{log_name_of(file->path)}, .kind = StoredDamage::Kind::removed});
  return fault;
}

}  // namespace squall::scenarios
