#include "broker/zookeeper/ensemble/leader/outlook.h"

namespace squall::zookeeper {

std::optional<ZnodeOutlook> Outlook::find(std::string_view path) const {
  if (const auto expected = znodes_.find(path); expected != znodes_.end()) return expected->second.znode;
  const Znode* znode = tree_.find(path);
  if (znode == nullptr) return std::nullopt;
  return ZnodeOutlook{.version = znode->stat.version,
                      .acl_version = znode->stat.acl_version,
                      .children = znode->stat.children,
                      .creates = znode->creates(),
                      .owner = znode->stat.ephemeral_owner,
                      .acl = znode->acl};
}

std::set<std::string> Outlook::ephemerals(SessionId session) const {
  std::set<std::string> paths;
  if (const auto* now = tree_.ephemerals(session)) paths = *now;
  for (const auto& [path, expected] : znodes_) {
    if (expected.znode && expected.znode->owner == session) {
      paths.insert(path);
    } else {
      paths.erase(path);
    }
  }
  return paths;
}

void Outlook::forget(Zxid applied) {
  while (!by_zxid_.empty() && by_zxid_.begin()->first <= applied) {
    for (const std::string& path : by_zxid_.begin()->second) {
      const auto expected = znodes_.find(path);
      if (expected != znodes_.end() && expected->second.zxid <= applied) znodes_.erase(expected);
    }
    by_zxid_.erase(by_zxid_.begin());
  }
}

std::optional<ZnodeOutlook> Draft::find(std::string_view path) const {
  const auto change = changes_.find(path);
  return change == changes_.end() ? outlook_.find(path) : change->second;
}

void Draft::put(std::string_view path, std::optional<ZnodeOutlook> znode) {
  changes_.insert_or_assign(std::string{path}, std::move(znode));
}

void Draft::keep(Zxid zxid) {
  for (auto& [path, znode] : changes_) {
    outlook_.by_zxid_[zxid].push_back(path);
    outlook_.znodes_[path] = {.zxid = zxid, .znode = std::move(znode)};
  }
  changes_.clear();
}

}  // namespace squall::zookeeper
