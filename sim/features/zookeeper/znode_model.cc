#include "sim/features/zookeeper/znode_model.h"

#include <fmt/format.h>

namespace squall::scenarios::conformance {
namespace {

using ZnodeCode = zookeeper::ErrorCode;

constexpr std::int32_t read_permission = 1;
constexpr std::int32_t write_permission = 2;
constexpr std::int32_t create_permission = 4;
constexpr std::int32_t delete_permission = 8;
constexpr std::int32_t admin_permission = 16;

std::string parent_path(const std::string& path) { return path.substr(0, path.rfind('/')); }

ZnodeCode access_error(const ZnodeModel& model, const std::string& path, std::int32_t permission) {
  const auto found = model.znodes.find(path);
  if (found == model.znodes.end()) return ZnodeCode::no_node;
  return (found->second.permissions & permission) != 0 ? ZnodeCode::ok : ZnodeCode::no_auth;
}

bool has_version(std::int32_t version, std::int32_t wanted) { return wanted == zookeeper::any_version || wanted == version; }

void store_data(ModelZnode& znode, const zookeeper::Data& data, zookeeper::Zxid zxid) {
  znode.data = data;
  znode.stat.data_length = data ? static_cast<std::int32_t>(data->size()) : 0;
  znode.stat.modified_zxid = zxid;
}

void count_child(ModelZnode& parent, std::int32_t change, zookeeper::Zxid zxid) {
  parent.stat.children += change;
  ++parent.stat.children_version;
  parent.stat.children_zxid = zxid;
}

}  // namespace

ZnodeCode ZnodeModel::apply(const zookeeper::CreateRequest& request) {
  if (request.acl.empty()) return ZnodeCode::invalid_acl;
  if (const ZnodeCode error = access_error(*this, parent_path(request.path), create_permission); error != ZnodeCode::ok)
    return error;
  ModelZnode& parent = znodes.at(parent_path(request.path));
  last_path = is_sequential(request.mode) ? fmt::format("{}{:010}", request.path, parent.children_created) : request.path;
  if (znodes.contains(last_path)) return ZnodeCode::node_exists;
  if (parent.stat.ephemeral_owner != zookeeper::no_session) return ZnodeCode::no_children_for_ephemerals;
  ++parent.children_created;
  count_child(parent, 1, zxid);
  ModelZnode& znode = znodes[last_path];
  store_data(znode, request.data, zxid);
  znode.permissions = request.acl.front().permissions;
  znode.stat.created_zxid = znode.stat.children_zxid = zxid;
  if (is_ephemeral(request.mode)) znode.stat.ephemeral_owner = session;
  return ZnodeCode::ok;
}

ZnodeCode ZnodeModel::apply(const zookeeper::Create2Request& request) {
  return apply(zookeeper::CreateRequest{request.path, request.data, request.acl, request.mode});
}

ZnodeCode ZnodeModel::apply(const zookeeper::DeleteRequest& request) {
  if (const ZnodeCode error = access_error(*this, parent_path(request.path), delete_permission); error != ZnodeCode::ok)
    return error;
  const auto found = znodes.find(request.path);
  if (found == znodes.end()) return ZnodeCode::no_node;
  if (!has_version(found->second.stat.version, request.version)) return ZnodeCode::bad_version;
  if (found->second.stat.children > 0) return ZnodeCode::not_empty;
  znodes.erase(found);
  count_child(znodes.at(parent_path(request.path)), -1, zxid);
  return ZnodeCode::ok;
}

ZnodeCode ZnodeModel::apply(const zookeeper::SetDataRequest& request) {
  if (const ZnodeCode error = access_error(*this, request.path, write_permission); error != ZnodeCode::ok) return error;
  ModelZnode& znode = znodes.at(last_path = request.path);
  if (!has_version(znode.stat.version, request.version)) return ZnodeCode::bad_version;
  ++znode.stat.version;
  store_data(znode, request.data, zxid);
  return ZnodeCode::ok;
}

ZnodeCode ZnodeModel::apply(const zookeeper::SetAclRequest& request) {
  if (request.acl.empty()) return ZnodeCode::invalid_acl;
  if (const ZnodeCode error = access_error(*this, request.path, admin_permission); error != ZnodeCode::ok) return error;
  ModelZnode& znode = znodes.at(last_path = request.path);
  if (!has_version(znode.stat.acl_version, request.version)) return ZnodeCode::bad_version;
  ++znode.stat.acl_version;
  znode.permissions = request.acl.front().permissions;
  return ZnodeCode::ok;
}

ZnodeCode ZnodeModel::apply(const zookeeper::CheckRequest& request) {
  if (const ZnodeCode error = read_error(request.path); error != ZnodeCode::ok) return error;
  return has_version(znodes.at(request.path).stat.version, request.version) ? ZnodeCode::ok : ZnodeCode::bad_version;
}

ZnodeCode ZnodeModel::read_error(const std::string& path) const { return access_error(*this, path, read_permission); }

ZnodeCode ZnodeModel::get_acl_error(const std::string& path) const {
  return access_error(*this, path, read_permission | admin_permission);
}

std::vector<std::string> ZnodeModel::children(const std::string& path) const {
  std::vector<std::string> names;
  for (const auto& entry : znodes) {
    if (parent_path(entry.first) == path) names.push_back(entry.first.substr(path.size() + 1));
  }
  return names;
}

}  // namespace squall::scenarios::conformance
