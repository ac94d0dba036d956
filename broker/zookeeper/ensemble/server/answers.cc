// What clients are told, and when it is their turn.
#include "broker/zookeeper/ensemble/server/leadership.h"
#include "core/base/assert.h"

namespace squall::zookeeper {
namespace {

// Answers one read from the tree; what it watches is noted.
struct Reader {
  const Tree& tree;
  WatchTable& watches;
  ConnectionId connection;
  ByteBuffer& out;
  ReplyHeader header;

  template <class... Body>
  void answer(const Body&... body) {
    append_frame(out, header, body...);
  }
  void refuse(ErrorCode error) {
    header.error = error;
    answer();
  }
  // Null, and refused, if there is no such znode or it may not be read.
  const Znode* readable(const std::string& path) {
    const Znode* znode = tree.find(path);
    if (znode != nullptr && permits(znode->acl, Permission::read)) return znode;
    refuse(znode == nullptr ? ErrorCode::no_node : ErrorCode::no_auth);
    return nullptr;
  }

  void operator()(const ExistsRequest& request) {
    if (request.path.contains('\0')) return refuse(ErrorCode::bad_arguments);
    const Znode* znode = tree.find(request.path);
    if (znode != nullptr && !permits(znode->acl, Permission::read)) return refuse(ErrorCode::no_auth);
    if (request.watch) watches.add(connection, WatchTable::Kind::data, request.path);
    if (znode == nullptr) return refuse(ErrorCode::no_node);
    answer(StatResponse{znode->stat});
  }
  void operator()(const GetDataRequest& request) {
    const Znode* znode = readable(request.path);
    if (znode == nullptr) return;
    if (request.watch) watches.add(connection, WatchTable::Kind::data, request.path);
    answer(znode->data, znode->stat);  // a GetDataResponse
  }
  void operator()(const GetAclRequest& request) {
    const Znode* znode = tree.find(request.path);
    if (znode == nullptr) return refuse(ErrorCode::no_node);
    if (!permits(znode->acl, Permission::read) && !permits(znode->acl, Permission::admin)) return refuse(ErrorCode::no_auth);
    answer(GetAclResponse{.acl = acl_of(znode->acl), .stat = znode->stat});
  }
  void operator()(const GetChildrenRequest& request) {
    if (readable(request.path) == nullptr) return;
    if (request.watch) watches.add(connection, WatchTable::Kind::children, request.path);
    answer(GetChildrenResponse{tree.children(request.path)});
  }
  void operator()(const GetChildren2Request& request) {
    const Znode* znode = readable(request.path);
    if (znode == nullptr) return;
    if (request.watch) watches.add(connection, WatchTable::Kind::children, request.path);
    answer(GetChildren2Response{.children = tree.children(request.path), .stat = znode->stat});
  }
  void operator()(const SyncRequest& request) { answer(SyncResponse{request.path}); }
  // Pings, and what has been done already.
  template <class Request>
  void operator()(const Request& /*request*/) {
    answer();
  }
};

// The results of a write's operations, from what its changes did.
class Results {
 public:
  Results(const Transaction& transaction, const Applied& applied) : transaction_{transaction}, applied_{applied} {}

  MultiResult next(OpCode op) {
    if (op == OpCode::check) return CheckResult{};
    SQUALL_ASSERT(at_ < applied_.stats.size(), "each operation but a check changes something");
    const Stat& stat = applied_.stats[at_];
    const Change& change = transaction_.changes[at_++];
    if (op == OpCode::remove) return DeleteResult{};
    if (op == OpCode::set_data || op == OpCode::set_acl) return StatResponse{stat};
    const std::string& path = std::get<CreateZnode>(change.record).path;
    if (op == OpCode::create2) return Create2Response{.path = path, .stat = stat};
    return CreateResponse{path};
  }

 private:
  const Transaction& transaction_;
  const Applied& applied_;
  std::size_t at_ = 0;
};

MultiResponse refused_multi(std::size_t operations, const Ordered& ordered) {
  MultiResponse response;
  for (std::size_t at = 0; at < operations; ++at) {
    const auto failed = static_cast<std::size_t>(ordered.at);
    response.results.emplace_back(ErrorResult{at < failed    ? ErrorCode::ok
                                              : at == failed ? ordered.error
                                                             : ErrorCode::runtime_inconsistency});
  }
  return response;
}

}  // namespace

void Server::tell(Step& step, ConnectionId connection, EventType type, const std::string& path) {
  append_frame(step.out.clients[connection].bytes, ReplyHeader{.xid = Xid::notification, .zxid = no_zxid},
               WatcherEvent{.type = type, .path = path});
}

void Server::answer_in_turn(Step& step, ConnectionId connection) {
  Client& client = clients_.at(connection);
  while (!client.asked.empty() && client.asked.front().serial == 0) {
    const Asked asked = std::move(client.asked.front());
    client.asked.pop_front();
    if (asked.answer) {
      ByteBuffer& bytes = step.out.clients[connection].bytes;
      bytes.insert(bytes.end(), asked.answer->begin(), asked.answer->end());
    } else {
      answer_read(step, connection, asked);
    }
    if (asked.ends) return close(step, connection);
  }
}

void Server::answer_read(Step& step, ConnectionId connection, const Asked& asked) {
  if (const auto* watches = std::get_if<SetWatchesRequest>(&*asked.read)) set_watches(step, connection, *watches);
  std::visit(Reader{.tree = *tree_,
                    .watches = watches_,
                    .connection = connection,
                    .out = step.out.clients[connection].bytes,
                    .header = {.xid = asked.header.xid, .zxid = tree_->applied()}},
             *asked.read);
}

void Server::set_watches(Step& step, ConnectionId connection, const SetWatchesRequest& request) {
  for (const std::string& path : request.data) {
    const Znode* znode = tree_->find(path);
    if (znode == nullptr) {
      tell(step, connection, EventType::node_deleted, path);
    } else if (znode->stat.modified_zxid > request.relative_zxid) {
      tell(step, connection, EventType::node_data_changed, path);
    } else {
      watches_.add(connection, WatchTable::Kind::data, path);
    }
  }
  for (const std::string& path : request.exist) {
    if (tree_->find(path) != nullptr) {
      tell(step, connection, EventType::node_created, path);
    } else {
      watches_.add(connection, WatchTable::Kind::data, path);
    }
  }
  for (const std::string& path : request.children) {
    const Znode* znode = tree_->find(path);
    if (znode == nullptr) {
      tell(step, connection, EventType::node_deleted, path);
    } else if (znode->stat.children_zxid > request.relative_zxid) {
      tell(step, connection, EventType::node_children_changed, path);
    } else {
      watches_.add(connection, WatchTable::Kind::children, path);
    }
  }
}

// The transaction that stands for a question of this server has been applied.
void Server::answer_ordered(Step& step, const Ordered& ordered, const Transaction& transaction, const Applied& applied) {
  const ConnectionId connection = take_asker(ordered.serial);
  const auto found = clients_.find(connection);
  if (found == clients_.end()) return;
  Client& client = found->second;
  if (client.phase == Client::Phase::opening) {
    if (ordered.error != ErrorCode::ok) return refuse_session(step, connection);
    const SessionId session{ordered.zxid.value()};
    return open(step, connection, session, tree_->sessions().at(session).password);
  }
  // A connection-level error: the client is to come back, and then it is the session's owner.
  if (ordered.error == ErrorCode::session_moved) return close(step, connection);
  auto asked = client.asked.begin();
  while (asked->serial != ordered.serial) ++asked;
  asked->serial = 0;
  ReplyHeader header{.xid = asked->header.xid, .zxid = ordered.zxid, .error = ordered.error};
  if (asked->header.op == OpCode::multi) {
    header.error = ErrorCode::ok;
    MultiResponse response;
    if (ordered.error != ErrorCode::ok) {
      response = refused_multi(asked->operations.size(), ordered);
    } else {
      Results results{transaction, applied};
      for (const OpCode op : asked->operations) response.results.push_back(results.next(op));
    }
    append_frame(asked->answer.emplace(), header, response);
  } else if (ordered.error != ErrorCode::ok) {
    append_frame(asked->answer.emplace(), header);
  } else if (asked->header.op == OpCode::close_session) {
    append_frame(asked->answer.emplace(), header);
    asked->ends = true;
  } else if (!asked->read) {
    const MultiResult result = Results{transaction, applied}.next(asked->header.op);
    std::visit([&](const auto& body) { append_frame(asked->answer.emplace(), header, body); }, result);
  }
  answer_in_turn(step, connection);
}

}  // namespace squall::zookeeper
