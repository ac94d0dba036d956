#include "broker/zookeeper/ensemble/leader/decide.h"

#include <algorithm>
#include <array>
#include <string>

#include "core/base/assert.h"
#include "core/base/overloaded.h"

namespace squall::zookeeper {
namespace {

using Decided = std::expected<Change, ErrorCode>;

std::unexpected<ErrorCode> refuse(ErrorCode error) { return std::unexpected(error); }

bool is_own(std::string_view path) {
  constexpr std::array<std::string_view, 4> own{"/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"};
  return std::ranges::find(own, path) != own.end();
}

bool has_parent(std::string_view path) { return path.contains('/') && !path.contains('\0'); }

// What would have to be enforced and is not, is not accepted.
bool is_supported(const std::vector<Acl>& acl) {
  return !acl.empty() &&
         std::ranges::all_of(acl, [](const Acl& one) { return one.id.scheme == "world" && one.id.id == "anyone"; });
}

bool fits(std::int32_t version, std::int32_t wanted) { return wanted == any_version || wanted == version; }
std::int32_t next_version(std::int32_t version) { return version == INT32_MAX ? INT32_MIN : version + 1; }

std::string sequence_number(std::int32_t creates) {
  const std::string digits = std::to_string(creates);
  return std::string(digits.size() < 10 ? 10 - digits.size() : 0, '0') + digits;
}

struct Judge {
  Draft& draft;
  SessionId session;

  template <class Create>
  Decided create(const Create& request) {
    if (!is_known(request.mode) || !has_parent(request.path)) return refuse(ErrorCode::bad_arguments);
    if (!is_supported(request.acl)) return refuse(ErrorCode::invalid_acl);
    const std::string_view parent_path = parent_of(request.path);
    auto parent = draft.find(parent_path);
    if (!parent) return refuse(ErrorCode::no_node);
    if (!permits(parent->acl, Permission::create)) return refuse(ErrorCode::no_auth);
    std::string path = request.path;
    if (is_sequential(request.mode)) path += sequence_number(parent->creates);
    if (!is_valid_path(path)) return refuse(ErrorCode::bad_arguments);
    if (draft.find(path)) return refuse(ErrorCode::node_exists);
    if (parent->owner != no_session) return refuse(ErrorCode::no_children_for_ephemerals);
    ++parent->children;
    ++parent->creates;
    const SessionId owner = is_ephemeral(request.mode) ? session : no_session;
    draft.put(parent_path, parent);
    draft.put(path, ZnodeOutlook{.owner = owner, .acl = access_list(request.acl)});
    return Change{CreateZnode{
        .path = std::move(path), .data = request.data, .acl = request.acl, .owner = owner, .parent_creates = parent->creates}};
  }
  Decided operator()(const CreateRequest& request) { return create(request); }
  Decided operator()(const Create2Request& request) { return create(request); }

  Decided operator()(const DeleteRequest& request) {
    if (!has_parent(request.path) || is_own(request.path)) return refuse(ErrorCode::bad_arguments);
    const auto parent = draft.find(parent_of(request.path));
    if (!parent) return refuse(ErrorCode::no_node);
    if (!permits(parent->acl, Permission::remove)) return refuse(ErrorCode::no_auth);
    const auto znode = draft.find(request.path);
    if (!znode) return refuse(ErrorCode::no_node);
    if (!fits(znode->version, request.version)) return refuse(ErrorCode::bad_version);
    if (znode->children > 0) return refuse(ErrorCode::not_empty);
    remove(request.path);
    return Change{DeleteZnode{request.path}};
  }

  Decided operator()(const SetDataRequest& request) {
    if (!is_valid_path(request.path)) return refuse(ErrorCode::bad_arguments);
    auto znode = draft.find(request.path);
    if (!znode) return refuse(ErrorCode::no_node);
    if (!permits(znode->acl, Permission::write)) return refuse(ErrorCode::no_auth);
    if (!fits(znode->version, request.version)) return refuse(ErrorCode::bad_version);
    znode->version = next_version(znode->version);
    draft.put(request.path, znode);
    return Change{SetZnodeData{.path = request.path, .data = request.data, .version = znode->version}};
  }

  Decided operator()(const SetAclRequest& request) {
    if (!is_valid_path(request.path)) return refuse(ErrorCode::bad_arguments);
    if (!is_supported(request.acl)) return refuse(ErrorCode::invalid_acl);
    auto znode = draft.find(request.path);
    if (!znode) return refuse(ErrorCode::no_node);
    if (!permits(znode->acl, Permission::admin)) return refuse(ErrorCode::no_auth);
    if (!fits(znode->acl_version, request.version)) return refuse(ErrorCode::bad_version);
    znode->acl_version = next_version(znode->acl_version);
    znode->acl = access_list(request.acl);
    draft.put(request.path, znode);
    return Change{SetZnodeAcl{.path = request.path, .acl = request.acl, .version = znode->acl_version}};
  }

  // Ok, or why not.
  ErrorCode check(const CheckRequest& request) {
    if (!is_valid_path(request.path)) return ErrorCode::bad_arguments;
    const auto znode = draft.find(request.path);
    if (!znode) return ErrorCode::no_node;
    if (!permits(znode->acl, Permission::read)) return ErrorCode::no_auth;
    return fits(znode->version, request.version) ? ErrorCode::ok : ErrorCode::bad_version;
  }

  void remove(std::string_view path) {
    auto parent = draft.find(parent_of(path));
    SQUALL_ASSERT(parent && parent->children > 0, "the pending tree counts each child in its parent");
    --parent->children;
    draft.put(parent_of(path), parent);
    draft.put(path, std::nullopt);
  }

  Change close() {
    for (const std::string& path : draft.ephemerals(session)) remove(path);
    return Change{CloseSession{session}};
  }
};

}  // namespace

std::expected<std::vector<Change>, Refusal> decide(Draft& draft, SessionId session, const Request& request) {
  Judge judge{draft, session};
  std::vector<Change> changes;
  ErrorCode error = ErrorCode::ok;
  std::int32_t at = 0;
  const auto add = [&](Decided decided) {
    if (decided) {
      changes.push_back(*std::move(decided));
    } else {
      error = decided.error();
    }
  };
  const Overloaded add_operation{[&](const CheckRequest& check) { error = judge.check(check); },
                                 [&](const auto& operation) { add(judge(operation)); }};
  std::visit(Overloaded{[&](const MultiRequest& multi) {
                          for (const MultiOperation& operation : multi.operations) {
                            std::visit(add_operation, operation);
                            if (error != ErrorCode::ok) return;
                            ++at;
                          }
                        },
                        [&](const CloseSessionRequest&) { changes.push_back(judge.close()); }, [&](const SyncRequest&) {},
                        [&](const auto& operation) {
                          if constexpr (requires { judge(operation); }) {
                            add(judge(operation));
                          } else {
                            SQUALL_ASSERT(false, "only writes are decided");
                          }
                        }},
             request);
  if (error != ErrorCode::ok) return std::unexpected(Refusal{.error = error, .at = at});
  return changes;
}

}  // namespace squall::zookeeper
