// What a disk is certain to keep in a power cut, for checks. Nothing here changes the disk or takes virtual time.
#include <algorithm>
#include <utility>
#include <vector>

#include "sim/world/directory.h"
#include "sim/world/file_image.h"

namespace squall::sim {

std::uint64_t FileImage::durable_size() const {
  using Range = std::pair<std::uint64_t, std::uint64_t>;
  std::vector<Range> at_risk;
  const auto secure = [&at_risk](std::uint64_t from, std::uint64_t to) {
    std::vector<Range> rest;
    for (const auto& [begin, end] : at_risk) {
      if (begin < from) rest.emplace_back(begin, std::min(end, from));
      if (end > to) rest.emplace_back(std::max(begin, to), end);
    }
    at_risk = std::move(rest);
  };
  for (const Change& change : unsettled_->changes) {
    const std::uint64_t end = change.is_truncate ? UINT64_MAX : change.at + change.length;
    if (change.durable) {
      secure(change.at, end);
      continue;
    }
    if (change.is_truncate || change.at >= size_) continue;
    // Writing the same bytes again, as recovery does, puts nothing at risk.
    const Extents& before = *change.before;
    std::uint64_t begin = change.at;
    if (!before.empty()) begin += before.common_prefix(slice(change.at, std::min(before.size(), size_ - change.at)));
    if (begin == end) continue;
    if (!at_risk.empty() && at_risk.back().second == begin) {
      at_risk.back().second = end;
    } else {
      at_risk.emplace_back(begin, end);
    }
  }
  std::uint64_t size = size_;
  for (const Range& range : at_risk) size = std::min(size, range.first);
  return size;
}

bool FileImage::is_synced() const {
  return std::ranges::all_of(unsettled_->changes, [](const Change& change) { return change.durable || change.lost; });
}

void FileImage::copy_from(const FileImage& other) {
  chunks_ = other.chunks_;
  for (Chunk& chunk : chunks_) chunk.residency = 0;
  if (other.generated_) generated_ = std::make_unique<Generated>(Generated{other.generated_->bytes, {}, 0});
  size_ = other.size_;
  allocated_ = other.allocated_;
  next_change_ = other.next_change_;
  unsettled_ = other.unsettled_;
}

std::map<Name, InodeRef, Name::Order> NameTree::entries_after_power_cut(const Inode& directory, Random& random,
                                                                        const PowerCut& weights) const {
  auto entries = directory.directory->entries;
  std::vector<const Assignment*> kept;  // newest first
  for (std::size_t i = changes_.size(); i > 0; --i) {
    const Change& change = changes_[i - 1];
    const bool is_kept = change.durable || random.chance(weights.keep, weights.keep + weights.drop);
    for (const Assignment* one : {change.second ? &*change.second : nullptr, &change.first}) {
      if (one == nullptr || one->directory.get() != &directory) continue;
      entries[one->name] = one->before;
      if (is_kept) kept.push_back(one);
    }
  }
  std::map<std::uint64_t, Name> last_names;  // by inode: a file has one name
  for (; !kept.empty(); kept.pop_back()) {
    const Assignment& one = *kept.back();
    if (one.after) last_names.insert_or_assign(one.after->id, one.name);
    if (InodeRef& there = entries[one.name]; one.after || there == one.before) there = one.after;
  }
  std::erase_if(entries, [&](const auto& one) {
    if (!one.second) return true;
    const auto last = last_names.find(one.second->id);
    return last != last_names.end() && last->second.text() != one.first.text();
  });
  return entries;
}

bool NameTree::is_durable(std::string_view path) const {
  for (; path.size() > 1 && !changes_.empty(); path = path.substr(0, path.rfind('/'))) {
    const auto place = place_of(path);
    if (!place) continue;
    const auto assigns = [&](const Assignment& one) {
      return one.directory == place->directory && one.name.text() == place->name;
    };
    for (std::uint64_t at = place->directory->directory->last_change; at != Directory::never && at >= first_change();) {
      const Change& change = changes_[static_cast<std::size_t>(at - first_change())];
      if (assigns(change.first) || (change.second && assigns(*change.second))) {
        if (!change.durable) return false;
        break;
      }
      at = change.first.directory == place->directory ? change.first.previous : change.second->previous;
    }
  }
  return true;
}

}  // namespace squall::sim
