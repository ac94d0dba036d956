#include "sim/components/zookeeper/znode_tree.h"

#include <fmt/format.h>

#include <vector>

#include "core/base/assert.h"
#include "core/base/overloaded.h"

namespace squall::zookeeper::testing {
namespace {

std::string parent_of(const std::string& path) { return path.substr(0, path.rfind('/')); }  // "" is the root

}  // namespace

ZnodeTree::ZnodeTree() { znodes_.emplace("", Znode{}); }

const Znode* ZnodeTree::find(const std::string& path) const {
  const auto found = znodes_.find(path);
  return found == znodes_.end() ? nullptr : &found->second;
}

void ZnodeTree::watch(std::map<std::string, std::set<SessionId>>& watches, const std::string& path, SessionId session,
                      bool wanted) {
  if (wanted) watches[path].insert(session);
}

void ZnodeTree::fire(std::map<std::string, std::set<SessionId>>& watches, const std::string& path, EventType type) {
  const auto found = watches.find(path);
  if (found == watches.end()) return;
  const std::set<SessionId> sessions = std::move(found->second);
  watches.erase(found);
  for (const SessionId session : sessions) on_watch(session, {.type = type, .path = path});
}

std::string ZnodeTree::do_create(SessionId session, std::string path, const Data& data, CreateMode mode) {
  ++zxid_;
  Znode& parent = znodes_.at(parent_of(path));
  if (is_sequential(mode)) path += fmt::format("{:010}", parent.stat.children_version);
  Znode znode{.data = data, .stat = {}, .children = {}};
  znode.stat.created_zxid = znode.stat.modified_zxid = zxid_;
  if (is_ephemeral(mode)) znode.stat.ephemeral_owner = session;
  parent.children.insert(path.substr(path.rfind('/') + 1));
  ++parent.stat.children_version;
  const Znode& created = znodes_.emplace(path, std::move(znode)).first->second;
  if (on_write) on_write(session, path, created);
  fire(data_watches_, path, EventType::node_created);
  fire(child_watches_, parent_of(path), EventType::node_children_changed);
  return path;
}

void ZnodeTree::do_remove(const std::string& path) {
  ++zxid_;
  Znode& parent = znodes_.at(parent_of(path));
  parent.children.erase(path.substr(path.rfind('/') + 1));
  ++parent.stat.children_version;
  znodes_.erase(path);
  fire(data_watches_, path, EventType::node_deleted);
  fire(child_watches_, path, EventType::node_deleted);
  fire(child_watches_, parent_of(path), EventType::node_children_changed);
}

ErrorCode ZnodeTree::refusal(const MultiOperation& operation) const {
  const auto versioned = [this](const auto& request) {
    const Znode* const znode = find(request.path);
    if (znode == nullptr) return ErrorCode::no_node;
    return request.version == any_version || request.version == znode->stat.version ? ErrorCode::ok : ErrorCode::bad_version;
  };
  const auto create = [this](const auto& request) {
    if (find(parent_of(request.path)) == nullptr) return ErrorCode::no_node;
    return !is_sequential(request.mode) && find(request.path) != nullptr ? ErrorCode::node_exists : ErrorCode::ok;
  };
  const auto remove = [&](const DeleteRequest& request) {
    const ErrorCode error = versioned(request);
    return error == ErrorCode::ok && !find(request.path)->children.empty() ? ErrorCode::not_empty : error;
  };
  return std::visit(Overloaded{remove, [&](const CreateRequest& request) { return create(request); },
                               [&](const Create2Request& request) { return create(request); },
                               [&](const auto& request) { return versioned(request); }},
                    operation);
}

MultiResult ZnodeTree::carry_out(SessionId session, const MultiOperation& operation) {
  const auto create = [&](const auto& request) { return do_create(session, request.path, request.data, request.mode); };
  const auto set = [&](const SetDataRequest& request) -> MultiResult {
    ++zxid_;
    Znode& znode = znodes_.at(request.path);
    znode.data = request.data;
    ++znode.stat.version;
    znode.stat.modified_zxid = zxid_;
    const Stat stat = znode.stat;
    if (on_write) on_write(session, request.path, znode);
    fire(data_watches_, request.path, EventType::node_data_changed);
    return StatResponse{stat};
  };
  const auto remove = [&](const DeleteRequest& request) -> MultiResult {
    do_remove(request.path);
    return DeleteResult{};
  };
  return std::visit(
      Overloaded{set, remove, [&](const CreateRequest& request) -> MultiResult { return CreateResponse{create(request)}; },
                 [&](const Create2Request& request) -> MultiResult {
                   const std::string path = create(request);
                   return Create2Response{path, znodes_.at(path).stat};
                 },
                 [&](const CheckRequest&) -> MultiResult { return CheckResult{}; }},
      operation);
}

// Each is judged by what those before it leave behind: by trying them on a copy, of the znodes alone, that nobody watches.
MultiResponse ZnodeTree::all_or_nothing(SessionId session, const MultiRequest& request) {
  const auto path = [](const auto& operation) -> const std::string& { return operation.path; };
  std::set<std::string> paths;
  for (const MultiOperation& operation : request.operations) paths.insert(std::visit(path, operation));
  std::optional<ZnodeTree> trial;  // a copy costs: only where it makes a difference
  if (paths.size() < request.operations.size()) trial.emplace().znodes_ = znodes_;
  MultiResponse response;
  std::size_t failed = request.operations.size();
  for (std::size_t i = 0; i < request.operations.size(); ++i) {
    ErrorCode error = ErrorCode::runtime_inconsistency;
    if (i < failed) error = (trial ? *trial : *this).refusal(request.operations[i]);
    if (i < failed && error != ErrorCode::ok) failed = i;
    if (i < failed && trial) static_cast<void>(trial->carry_out(session, request.operations[i]));
    response.results.emplace_back(ErrorResult{error});
  }
  if (failed < request.operations.size()) return response;
  for (std::size_t i = 0; i < request.operations.size(); ++i) response.results[i] = carry_out(session, request.operations[i]);
  return response;
}

std::pair<ErrorCode, ZnodeResponse> ZnodeTree::apply(SessionId session, const ZnodeRequest& request) {
  using Reply = std::pair<ErrorCode, ZnodeResponse>;
  const auto alone = [&](const auto& operation) -> Reply {
    if (const ErrorCode error = refusal(operation); error != ErrorCode::ok) return {error, {}};
    MultiResult result = carry_out(session, operation);
    if (auto* const created = std::get_if<CreateResponse>(&result)) return {ErrorCode::ok, std::move(*created)};
    if (auto* const set = std::get_if<StatResponse>(&result)) return {ErrorCode::ok, *set};
    return {ErrorCode::ok, EmptyResponse{}};
  };
  const auto exists = [&](const ExistsRequest& read) -> Reply {
    watch(data_watches_, read.path, session, read.watch);
    const Znode* const znode = find(read.path);
    if (znode == nullptr) return {ErrorCode::no_node, {}};
    return {ErrorCode::ok, StatResponse{znode->stat}};
  };
  const auto get = [&](const GetDataRequest& read) -> Reply {
    const Znode* const znode = find(read.path);
    if (znode == nullptr) return {ErrorCode::no_node, {}};
    watch(data_watches_, read.path, session, read.watch);
    return {ErrorCode::ok, GetDataResponse{znode->data, znode->stat}};
  };
  const auto children = [&](const GetChildrenRequest& read) -> Reply {
    const Znode* const znode = find(read.path);
    if (znode == nullptr) return {ErrorCode::no_node, {}};
    watch(child_watches_, read.path, session, read.watch);
    return {ErrorCode::ok, GetChildrenResponse{{znode->children.rbegin(), znode->children.rend()}}};
  };
  const auto multi = [&](const MultiRequest& all) -> Reply { return {ErrorCode::ok, all_or_nothing(session, all)}; };
  return std::visit(Overloaded{exists, get, children, multi, alone}, request);
}

void ZnodeTree::expire(SessionId session) {
  std::vector<std::string> owned;
  for (const auto& [path, znode] : znodes_) {
    if (znode.stat.ephemeral_owner == session) owned.push_back(path);
  }
  for (auto* const watches : {&data_watches_, &child_watches_}) {
    for (auto& [_, sessions] : *watches) sessions.erase(session);
  }
  for (const std::string& path : owned) do_remove(path);
}

void ZnodeTree::create(const std::string& path, Data data, CreateMode mode, SessionId session) {
  const auto [error, response] = apply(session, CreateRequest{.path = path, .data = std::move(data), .mode = mode});
  SQUALL_ASSERT(error == ErrorCode::ok, "a test creates what can be created");
}

void ZnodeTree::put(const std::string& path, ByteBuffer data) {
  const auto [error, response] = apply(no_session, SetDataRequest{.path = path, .data = std::move(data)});
  SQUALL_ASSERT(error == ErrorCode::ok, "a test writes what is there");
}

void ZnodeTree::remove(const std::string& path) {
  const auto [error, response] = apply(no_session, DeleteRequest{.path = path});
  SQUALL_ASSERT(error == ErrorCode::ok, "a test removes what is there");
}

}  // namespace squall::zookeeper::testing
