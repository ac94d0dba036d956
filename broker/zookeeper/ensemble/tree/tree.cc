#include "broker/zookeeper/ensemble/tree/tree.h"

#include <algorithm>

#include "core/base/assert.h"

namespace squall::zookeeper {
namespace {

const std::vector<Acl>& open_acl() {
  static const std::vector<Acl> acl{Acl{}};
  return acl;
}

// The servers of a simulated ensemble apply the same transactions at about the same time, and so can share their znodes.
// `Tree::change` copies a shared znode first, so no server can tell.
void share_if_equal(std::shared_ptr<Znode>& znode, Zxid changed_in) {
  constexpr std::size_t slots = 4093;
  thread_local std::vector<std::weak_ptr<Znode>> recent(slots);  // allowed: only saves memory
  std::weak_ptr<Znode>& slot =
      recent[((static_cast<std::size_t>(changed_in.value()) * 2) + (znode->stat.children == 0 ? 0 : 1)) % slots];
  const std::shared_ptr<Znode> other = slot.lock();
  if (other != nullptr && other->stat == znode->stat && other->path == znode->path && other->data == znode->data &&
      other->acl == znode->acl) {
    znode = other;
  } else {
    slot = znode;
  }
}

}  // namespace

AccessList access_list(std::vector<Acl> acl) {
  AccessList own;
  if (acl != open_acl()) own.change() = std::move(acl);
  return own;
}

std::vector<Acl> acl_of(const AccessList& acl) { return acl->value_or(open_acl()); }

bool permits(const AccessList& acl, Permission permission) {
  if (!acl->has_value()) return true;
  return std::ranges::any_of(**acl,
                             [&](const Acl& one) { return (one.permissions & static_cast<std::int32_t>(permission)) != 0; });
}

Tree::Tree() {
  for (const std::string_view path : {"/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"}) {
    auto znode = std::make_shared<Znode>();
    znode->path = path;
    znode->hold(ByteBuffer{});
    znode->count(path == std::string_view{"/"} ? 1 : path == std::string_view{"/zookeeper"} ? 2 : 0, 0);
    add(std::move(znode));
  }
}

Tree::Tree(const TreeImage& image) : applied_{image.zxid}, sessions_{image.sessions} {
  for (const auto& znode : image.znodes) {
    add(std::make_shared<Znode>(*znode));
    if (znode->stat.ephemeral_owner != no_session) ephemerals_[znode->stat.ephemeral_owner].insert(znode->path);
  }
}

std::shared_ptr<const TreeImage> Tree::image() const {
  auto image = std::make_shared<TreeImage>();
  image->zxid = applied_;
  image->sessions = sessions_;
  image->znodes.reserve(znodes_.size());
  for (const Slot& slot : znodes_) image->znodes.push_back(slot.znode);
  return image;
}

void Tree::add(std::shared_ptr<Znode> znode) {
  const std::size_t parent_size = place_of(znode->path).parent.size();
  const bool is_new = znodes_.insert(Slot{.znode = std::move(znode), .parent_size = parent_size}).second;
  SQUALL_ASSERT(is_new, "a znode is made where there is none");
}

const Znode* Tree::find(std::string_view path) const {
  const auto found = znodes_.find(place_of(path));
  return found == znodes_.end() ? nullptr : found->znode.get();
}

std::shared_ptr<Znode>& Tree::change(std::string_view path) {
  const auto found = znodes_.find(place_of(path));
  SQUALL_ASSERT(found != znodes_.end(), "a transaction changes what is there");
  if (found->znode.use_count() > 1) found->znode = std::make_shared<Znode>(*found->znode);
  return found->znode;
}

std::vector<std::string> Tree::children(std::string_view path) const {
  const std::string_view parent = path == "/" ? std::string_view{} : path;
  std::vector<std::string> names;
  // Nobody but the root has no name.
  for (auto at = znodes_.upper_bound(Place{.parent = parent, .name = {}}); at != znodes_.end(); ++at) {
    const Place place = at->place();
    if (place.parent != parent) break;
    names.emplace_back(place.name);
  }
  return names;
}

const std::set<std::string>* Tree::ephemerals(SessionId session) const {
  const auto found = ephemerals_.find(session);
  return found == ephemerals_.end() ? nullptr : &found->second;
}

Applied Tree::apply(Zxid zxid, const Transaction& transaction) {
  SQUALL_ASSERT(zxid > applied_, "each transaction is applied once, in order");
  Applied applied;
  applied.stats.reserve(transaction.changes.size());
  for (const Change& one : transaction.changes) {
    applied.stats.push_back(
        std::visit([&](const auto& record) { return apply(zxid, transaction.time_ms, record, applied); }, one.record));
  }
  applied_ = zxid;
  return applied;
}

Stat Tree::apply(Zxid zxid, std::int64_t time_ms, const CreateZnode& create, Applied& applied) {
  auto znode = std::make_shared<Znode>();
  znode->path = create.path;
  znode->hold(create.data);
  znode->acl = access_list(create.acl);
  znode->stat.created_zxid = znode->stat.modified_zxid = znode->stat.children_zxid = zxid;
  znode->stat.created_ms = znode->stat.modified_ms = time_ms;
  znode->stat.ephemeral_owner = create.owner;
  const Stat stat = znode->stat;
  share_if_equal(znode, zxid);
  add(std::move(znode));
  if (create.owner != no_session) ephemerals_[create.owner].insert(create.path);

  const std::string parent_path{parent_of(create.path)};
  std::shared_ptr<Znode>& parent = change(parent_path);
  parent->count(parent->stat.children + 1, create.parent_creates);
  parent->stat.children_zxid = zxid;
  if (parent->stat.children == 1) share_if_equal(parent, zxid);  // one with more children is likely to change again
  applied.events.push_back({EventType::node_created, create.path});
  applied.events.push_back({EventType::node_children_changed, parent_path});
  return stat;
}

void Tree::remove(Zxid zxid, const std::string& path, Applied& applied) {
  const auto found = znodes_.find(place_of(path));
  SQUALL_ASSERT(found != znodes_.end() && found->znode->stat.children == 0,
                "a transaction deletes what is there and has no children");
  if (const SessionId owner = found->znode->stat.ephemeral_owner; owner != no_session) {
    const auto owned = ephemerals_.find(owner);
    owned->second.erase(path);
    if (owned->second.empty()) ephemerals_.erase(owned);
  }
  znodes_.erase(found);
  const std::string parent_path{parent_of(path)};
  Znode& parent = *change(parent_path);
  parent.count(parent.stat.children - 1, parent.creates());
  parent.stat.children_zxid = zxid;
  applied.events.push_back({EventType::node_deleted, path});
  applied.events.push_back({EventType::node_children_changed, parent_path});
}

Stat Tree::apply(Zxid zxid, std::int64_t /*time_ms*/, const DeleteZnode& deletion, Applied& applied) {
  remove(zxid, deletion.path, applied);
  return {};
}

Stat Tree::apply(Zxid zxid, std::int64_t time_ms, const SetZnodeData& set, Applied& applied) {
  std::shared_ptr<Znode>& held = change(set.path);
  Znode& znode = *held;
  znode.hold(set.data);
  znode.stat.version = set.version;
  znode.stat.modified_zxid = zxid;
  znode.stat.modified_ms = time_ms;
  applied.events.push_back({EventType::node_data_changed, set.path});
  share_if_equal(held, zxid);
  return held->stat;
}

Stat Tree::apply(Zxid /*zxid*/, std::int64_t /*time_ms*/, const SetZnodeAcl& set, Applied& /*applied*/) {
  Znode& znode = *change(set.path);
  znode.acl = access_list(set.acl);
  znode.stat.acl_version = set.version;
  return znode.stat;
}

Stat Tree::apply(Zxid zxid, std::int64_t /*time_ms*/, const OpenSession& open, Applied& /*applied*/) {
  sessions_[SessionId{zxid.value()}] = {.timeout_ms = open.timeout_ms, .password = open.password};
  return {};
}

Stat Tree::apply(Zxid zxid, std::int64_t /*time_ms*/, const CloseSession& close, Applied& applied) {
  sessions_.erase(close.session);
  const auto owned = ephemerals_.find(close.session);
  if (owned == ephemerals_.end()) return {};
  const std::set<std::string> paths = owned->second;
  for (const std::string& path : paths) remove(zxid, path, applied);
  return {};
}

void Tree::check_invariants() const {
  std::map<std::string_view, std::int32_t> children;
  std::size_t ephemeral = 0;
  for (const Slot& slot : znodes_) {
    const Znode& znode = *slot.znode;
    if (znode.path != "/") ++children[parent_of(znode.path)];
    if (znode.stat.ephemeral_owner == no_session) continue;
    ++ephemeral;
    SQUALL_ASSERT(znode.stat.children == 0, "an ephemeral znode has no children");
    SQUALL_ASSERT(sessions_.contains(znode.stat.ephemeral_owner), "an ephemeral znode's owner is a session");
    const auto* owned = ephemerals(znode.stat.ephemeral_owner);
    SQUALL_ASSERT(owned != nullptr && owned->contains(znode.path), "a session knows its ephemeral znodes");
  }
  for (const Slot& slot : znodes_) {
    const auto counted = children.extract(slot.znode->path);
    SQUALL_ASSERT(slot.znode->stat.children == (counted.empty() ? 0 : counted.mapped()), "a znode counts its children");
  }
  SQUALL_ASSERT(children.empty(), "a znode has a parent");
  for (const auto& [session, owned] : ephemerals_) ephemeral -= owned.size();
  SQUALL_ASSERT(ephemeral == 0, "what a session owns is there");
}

}  // namespace squall::zookeeper
