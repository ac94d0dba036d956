#include "sim/world/directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "sim/world/trace.h"

namespace squall::sim {

using runtime::IoError;
using runtime::Result;

namespace {

// The next component of `path` and what follows it; both may be empty.
std::pair<std::string_view, std::string_view> split_first(std::string_view path) {
  const std::size_t start = std::min(path.find_first_not_of('/'), path.size());
  path.remove_prefix(start);
  const std::size_t end = std::min(path.find('/'), path.size());
  return {path.substr(0, end), path.substr(end)};
}

}  // namespace

NameTree::NameTree(PageCache& cache) : cache_{cache}, root_{std::make_shared<Inode>(cache, 0, true)} {}

NameTree::~NameTree() = default;

const InodeRef& NameTree::entry(const Inode& directory, std::string_view name) {
  static const InodeRef nothing;
  const auto& entries = directory.directory->entries;
  const auto found = entries.find(name);
  return found == entries.end() ? nothing : found->second;
}

void NameTree::assign(Inode& directory, const Name& name, const InodeRef& inode) {
  auto& entries = directory.directory.change().entries;
  if (inode) {
    entries.insert_or_assign(name, inode);
  } else {
    entries.erase(name);
  }
}

NameTree::KnownDirectory& NameTree::known_place(std::string_view path) const {
  constexpr std::size_t known_max = 256;
  if (known_.empty()) known_.resize(known_max);
  return known_[digest_of(path) % known_max];
}

Result<InodeRef> NameTree::directory_at(std::string_view path) const {
  while (path.ends_with('/')) path.remove_suffix(1);
  if (path.empty()) return root_;
  KnownDirectory& known = known_place(path);
  if (known.path == path) return known.inode;
  const auto place = place_of(path);
  if (!place) return std::unexpected{IoError::not_found};
  const InodeRef& inode = entry(*place->directory, place->name);
  if (!inode) return std::unexpected{IoError::not_found};
  if (!inode->is_directory) return std::unexpected{IoError::not_a_directory};
  known = {.path = std::string{path}, .inode = inode};
  return inode;
}

Result<NameTree::Place> NameTree::place_of(std::string_view path) const {
  while (path.size() > 1 && path.back() == '/') path.remove_suffix(1);
  const std::size_t cut = path.rfind('/');
  if (cut == std::string_view::npos || cut + 1 == path.size()) return std::unexpected{IoError::invalid_argument};
  auto directory = directory_at(path.substr(0, cut));
  if (!directory) return std::unexpected{directory.error()};
  return Place{.directory = std::move(*directory), .name = path.substr(cut + 1)};
}

InodeRef NameTree::find(std::string_view path) const {
  if (path.find_first_not_of('/') == std::string_view::npos) return root_;
  const auto place = place_of(path);
  return place ? entry(*place->directory, place->name) : nullptr;
}

// Notes what was done to names, after the fact.
void NameTree::note(Change change) {
  const auto link = [this](Assignment& one) {
    std::uint64_t& last = one.directory->directory.change().last_change;
    if (last != next_change_) one.previous = std::exchange(last, next_change_);
  };
  link(change.first);
  if (change.second) link(*change.second);
  changes_.push_back(std::move(change));
  ++next_change_;
}

bool NameTree::create(const Place& place, const InodeRef& inode) {
  const auto [at, fresh] = place.directory->directory.change().entries.try_emplace(Name{place.name, long_names_}, inode);
  if (fresh) note({.first = {.directory = place.directory, .name = at->first, .before = nullptr, .after = inode}});
  return fresh;
}

Result<InodeRef> NameTree::create_file(std::string_view path) {
  const auto place = place_of(path);
  if (!place) return std::unexpected{place.error()};
  if (const InodeRef& existing = entry(*place->directory, place->name)) {
    if (existing->is_directory) return std::unexpected{IoError::is_a_directory};
    return existing;
  }
  auto inode = std::make_shared<Inode>(cache_, next_id_++, false);
  if (const DataScale* scale = cache_.scale(); scale != nullptr && scale->is_data_file(path)) {
    inode->weight = scale->factor;
    inode->image.set_weight(scale->factor);
  }
  (void)create(*place, inode);
  return inode;
}

Result<void> NameTree::create_dir(std::string_view path) {
  const auto place = place_of(path);
  if (!place) return std::unexpected{find(path) ? IoError::already_exists : place.error()};
  const auto inode = std::make_shared<Inode>(cache_, next_id_, true);
  if (!create(*place, inode)) return std::unexpected{IoError::already_exists};
  ++next_id_;
  known_place(path) = {.path = std::string{path}, .inode = inode};  // files follow
  return {};
}

Result<void> NameTree::rename(std::string_view from, std::string_view to) {
  const auto source = place_of(from);
  if (!source) return std::unexpected{source.error()};
  const auto target = place_of(to);
  if (!target) return std::unexpected{target.error()};
  auto& source_entries = source->directory->directory.change().entries;
  const auto found = source_entries.find(source->name);
  if (found == source_entries.end()) return std::unexpected{IoError::not_found};
  const auto [before, inode] = *found;
  auto& target_entries = target->directory->directory.change().entries;
  const auto next = target_entries.lower_bound(target->name);
  const InodeRef replaced = next != target_entries.end() && next->first.text() == target->name ? next->second : nullptr;
  if (replaced == inode) return {};
  if (replaced && replaced->is_directory) {
    if (!inode->is_directory) return std::unexpected{IoError::is_a_directory};
    if (!replaced->directory->entries.empty()) return std::unexpected{IoError::not_empty};
  }
  if (replaced && !replaced->is_directory && inode->is_directory) return std::unexpected{IoError::not_a_directory};
  if (inode->is_directory && to.starts_with(from) && to.size() > from.size() && to[from.size()] == '/') {
    return std::unexpected{IoError::invalid_argument};
  }
  if (inode->is_directory) known_.clear();
  const Name after = replaced ? next->first : Name{target->name, long_names_};
  target_entries.insert_or_assign(next, after, inode);
  source_entries.erase(found);
  note({.first = {.directory = source->directory, .name = before, .before = inode, .after = nullptr},
        .second = Assignment{.directory = target->directory, .name = after, .before = replaced, .after = inode}});
  return {};
}

Result<void> NameTree::remove(std::string_view path) {
  const auto place = place_of(path);
  if (!place) return std::unexpected{place.error()};
  auto& entries = place->directory->directory.change().entries;
  const auto found = entries.find(place->name);
  if (found == entries.end()) return std::unexpected{IoError::not_found};
  const auto [name, inode] = *found;
  if (inode->is_directory && !inode->directory->entries.empty()) return std::unexpected{IoError::not_empty};
  if (inode->is_directory) known_.clear();
  entries.erase(found);
  note({.first = {.directory = place->directory, .name = name, .before = inode, .after = nullptr}});
  return {};
}

// A rename between two directories is one change: durable once either is synced, as on a journalled file system.
void NameTree::sync(const InodeRef& directory, std::uint64_t mark) {
  const auto previous = [&](Change& change) -> std::uint64_t& {
    return change.first.directory == directory ? change.first.previous : change.second->previous;
  };
  const auto is_pending = [this](std::uint64_t at) { return at != Directory::never && at >= first_change(); };
  const auto change_at = [this](std::uint64_t at) -> Change& {
    return changes_[static_cast<std::size_t>(at - first_change())];
  };
  std::uint64_t* link = &directory->directory.change().last_change;
  while (is_pending(*link) && *link >= mark) link = &previous(change_at(*link));
  for (std::uint64_t at = std::exchange(*link, Directory::never); is_pending(at); at = previous(change_at(at))) {
    change_at(at).durable = true;
  }
  drop_durable();
}

void NameTree::commit(std::uint64_t mark) {
  for (std::uint64_t at = first_change(); at < mark; ++at)
    changes_[static_cast<std::size_t>(at - first_change())].durable = true;
  drop_durable();
}

// A durable change behind an unsynced one on the same name must stay, to be done again after that one was undone.
void NameTree::drop_durable() {
  while (!changes_.empty() && changes_.front().durable) changes_.pop_front();
}

void NameTree::make_durable_path(std::string_view path) {
  InodeRef at = root_;
  auto [name, rest] = split_first(path);
  while (!name.empty()) {
    InodeRef next = entry(*at, name);
    if (!next) {
      next = std::make_shared<Inode>(cache_, next_id_++, true);
      at->directory.change().entries.emplace(Name{name, long_names_}, next);
    }
    at = next;
    std::tie(name, rest) = split_first(rest);
  }
}

Fates NameTree::power_cut(Random& random, const PowerCut& weights) {
  known_.clear();
  const auto undo = [](const Assignment& one) { assign(*one.directory, one.name, one.before); };
  for (std::size_t i = changes_.size(); i > 0; --i) {
    const Change& change = changes_[i - 1];
    if (change.second) undo(*change.second);
    undo(change.first);
  }
  const auto redo = [this](const Assignment& one) {
    if (one.after) drop_names(*root_, one.after);
    const InodeRef& there = entry(*one.directory, one.name.text());
    // A name that another change has meanwhile given to another file is not this one's to remove.
    if (!one.after && there != one.before) return;
    assign(*one.directory, one.name, one.after);
  };
  Fates fates;
  for (const Change& each : changes_) {
    const std::uint64_t total = std::uint64_t{weights.keep} + weights.drop;
    const bool kept = each.durable || total == 0 || random.below(total) < weights.keep;
    if (!each.durable) ++(kept ? fates.kept : fates.dropped);
    if (!kept) continue;
    redo(each.first);
    if (each.second) redo(*each.second);
  }
  changes_.clear();
  return fates;
}

// One name per file: a rename that survives while the one before it was lost must not leave two.
void NameTree::drop_names(Inode& under, const InodeRef& inode) {
  auto& entries = under.directory.change().entries;
  for (auto it = entries.begin(); it != entries.end();) {
    if (it->second == inode) {
      it = entries.erase(it);
    } else {
      if (it->second->is_directory) drop_names(*it->second, inode);
      ++it;
    }
  }
}

void NameTree::wipe() {
  changes_.clear();
  known_.clear();
  root_->directory.reset();
}

void NameTree::for_each_file(const std::function<void(const std::string&, Inode&)>& visit) const {
  const std::function<void(const std::string&, const Inode&)> walk = [&](const std::string& path, const Inode& directory) {
    std::string below = path + "/";
    for (const auto& [name, inode] : directory.directory->entries) {
      below.resize(path.size() + 1);
      below += name.text();
      if (inode->is_directory) {
        walk(below, *inode);
      } else {
        visit(below, *inode);
      }
    }
  };
  walk("", *root_);
}

}  // namespace squall::sim
