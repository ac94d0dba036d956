#include "sim/world/extents.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "core/base/assert.h"

namespace squall::sim {
namespace {

class HeldBytes final : public ByteSource {
 public:
  explicit HeldBytes(ByteBuffer bytes) : bytes_{std::move(bytes)} {}
  [[nodiscard]] std::uint64_t size() const override { return bytes_.size(); }
  void read(MutableBytes into, std::uint64_t at) const override { std::memcpy(into.data(), bytes_.data() + at, into.size()); }
  [[nodiscard]] bool is_generated() const override { return false; }

 private:
  ByteBuffer bytes_;
};

Extents held_copy(ByteView bytes) { return Extents{ByteBuffer{bytes.begin(), bytes.end()}}; }

bool generates_frame(const ByteSource* source, std::uint64_t at, ByteView frame, ByteBuffer& scratch) {
  if (source == nullptr || at > source->size() || frame.size() > source->size() - at) return false;
  if (scratch.size() < frame.size()) scratch.resize(frame.size());
  source->read(MutableBytes{scratch}.first(frame.size()), at);
  return std::memcmp(scratch.data(), frame.data(), frame.size()) == 0;
}

}  // namespace

Extents::Extents(ByteBuffer bytes) {
  const std::uint64_t length = bytes.size();
  if (length > 0) push({.source = std::make_shared<HeldBytes>(std::move(bytes))}, length);
}

std::size_t Extents::index_of(std::uint64_t at) const {
  return static_cast<std::size_t>(std::ranges::upper_bound(extents_, at, {}, &Extent::end) - extents_.begin());
}

void Extents::read(MutableBytes into, std::uint64_t at) const {
  for (std::size_t index = index_of(at); !into.empty() && index < extents_.size(); ++index) {
    const auto& [end, from] = extents_[index];
    const MutableBytes part = into.first(std::min<std::uint64_t>(into.size(), end - at));
    if (from.source) {
      from.source->read(part, from.at + at - start_of(index));
    } else {
      std::memset(part.data(), 0, part.size());
    }
    into = into.subspan(part.size());
    at = end;
  }
  if (!into.empty()) std::memset(into.data(), 0, into.size());
}

ByteBuffer Extents::copy(std::uint64_t at, std::uint64_t length) const {
  ByteBuffer bytes(length);
  read(bytes, at);
  return bytes;
}

Extents Extents::slice(std::uint64_t at, std::uint64_t length) const {
  Extents part;
  for (std::size_t index = index_of(at); part.size() < length && index < extents_.size(); ++index) {
    const auto& [end, from] = extents_[index];
    part.push({from.source, from.at + at - start_of(index)}, std::min(length - part.size(), end - at));
    at = end;
  }
  part.resize(length);
  return part;
}

std::uint64_t Extents::common_prefix(const Extents& other) const {
  constexpr std::uint64_t block_bytes = std::uint64_t{256} * 1024;
  std::uint64_t at = 0;
  while (at < std::min(size(), other.size())) {
    const std::size_t mine = index_of(at);
    const std::size_t theirs = other.index_of(at);
    const Extent& left = extents_[mine];
    const Extent& right = other.extents_[theirs];
    std::uint64_t length = std::min(left.end, right.end) - at;
    if (left.from.source != right.from.source || left.from.at + other.start_of(theirs) != right.from.at + start_of(mine)) {
      length = std::min(length, block_bytes);
      const ByteBuffer one = copy(at, length);
      const ByteBuffer two = other.copy(at, length);
      if (one != two) return at + static_cast<std::uint64_t>(std::ranges::mismatch(one, two).in1 - one.begin());
    }
    at += length;
  }
  return at;
}

bool Extents::is_generated(std::uint64_t at, std::uint64_t length) const {
  const std::size_t index = index_of(at);
  if (index == extents_.size()) return false;
  const auto& [end, from] = extents_[index];
  return length <= end - at && from.source && from.source->is_generated();
}

std::uint64_t Extents::held_bytes() const {
  std::uint64_t bytes = 0;
  for (std::size_t index = 0; index < extents_.size(); ++index) {
    const auto& [end, from] = extents_[index];
    if (from.source && !from.source->is_generated()) bytes += end - start_of(index);
  }
  return bytes;
}

void Extents::push(const SourcePosition& from, std::uint64_t length) {
  if (length == 0) return;
  SQUALL_ASSERT(!from.source || from.at + length <= from.source->size(), "an extent lies within its source");
  if (!extents_.empty()) {
    Extent& last = extents_.back();
    const std::uint64_t next = last.from.at + last.end - start_of(extents_.size() - 1);
    if (last.from.source == from.source && (!from.source || next == from.at)) {
      last.end += length;
      return;
    }
  }
  extents_.push_back({size() + length, from});
}

void Extents::push_all(const Extents& bytes) {
  for (std::size_t index = 0; index < bytes.extents_.size(); ++index) {
    push(bytes.extents_[index].from, bytes.extents_[index].end - bytes.start_of(index));
  }
}

bool Extents::push_frame(ByteView frame, FrameCatalog& catalog) {
  // A follower usually continues in the source that its leader has extended.
  if (!extents_.empty()) {
    Extent& last = extents_.back();
    const std::uint64_t next = last.from.at + last.end - start_of(extents_.size() - 1);
    if (generates_frame(last.from.source.get(), next, frame, catalog.scratch)) {
      last.end += frame.size();
      return true;
    }
  }
  const SourcePosition found = catalog.find_or_add(frame);
  if (!generates_frame(found.source.get(), found.at, frame, catalog.scratch)) return false;
  push(found, frame.size());
  return true;
}

void Extents::append(ByteView bytes, FrameCatalog* catalog) {
  ByteBuffer joined;
  if (const std::uint64_t open = std::exchange(open_frame_, 0); open > 0 && catalog != nullptr) {
    joined = copy(size() - open, open);
    joined.insert(joined.end(), bytes.begin(), bytes.end());
    bytes = joined;
    resize(size() - open);
  }
  while (catalog != nullptr && !bytes.empty()) {
    const std::uint64_t length = catalog->frame_size(bytes);
    if (length > bytes.size()) open_frame_ = bytes.size();
    if (length == 0 || length > bytes.size()) break;
    if (!push_frame(bytes.first(length), *catalog)) push_all(held_copy(bytes.first(length)));
    bytes = bytes.subspan(length);
  }
  if (!bytes.empty()) push_all(held_copy(bytes));
}

void Extents::write(const Extents& bytes, std::uint64_t at) {
  if (bytes.empty()) return;
  const std::uint64_t end = at + bytes.size();
  const Extents rest = slice(end, size() - std::min(size(), end));
  resize(at);
  push_all(bytes);
  push_all(rest);
}

void Extents::resize(std::uint64_t length) {
  open_frame_ = 0;
  if (length >= size()) return push({}, length - size());
  extents_.resize(length == 0 ? 0 : index_of(length - 1) + 1);
  if (length > 0) extents_.back().end = length;
}

}  // namespace squall::sim
