// Connections of clients: a session first, then requests.
#include <algorithm>

#include "broker/zookeeper/ensemble/server/leadership.h"

namespace squall::zookeeper {
namespace {

struct OperationsOf {
  std::vector<OpCode> operator()(const MultiRequest& multi) const {
    std::vector<OpCode> operations;
    for (const MultiOperation& one : multi.operations) {
      operations.push_back(std::visit([](const auto& operation) { return operation.op; }, one));
    }
    return operations;
  }
  template <class Single>
  std::vector<OpCode> operator()(const Single& single) const {
    return {single.op};
  }
};

bool is_write(OpCode op) {
  switch (op) {
    case OpCode::create:
    case OpCode::create2:
    case OpCode::remove:
    case OpCode::set_data:
    case OpCode::set_acl:
    case OpCode::multi:
    case OpCode::sync:
    case OpCode::close_session: return true;
    default: return false;
  }
}

}  // namespace

void Server::handle(Step& step, const ClientConnected& event) {
  if (zab_.is_broadcasting()) {
    clients_[event.connection];
  } else {
    step.out.clients[event.connection].close = true;
  }
}

void Server::handle(Step& /*step*/, const ClientGone& event) { forget(event.connection); }

void Server::handle(Step& step, const ClientSaid& event) {
  const auto found = clients_.find(event.connection);
  if (found == clients_.end()) return;
  if (found->second.phase == Client::Phase::greeting) {
    greet(step, event.connection, found->second, event.frame);
  } else {
    hear(step, event.connection, found->second, event.frame);
  }
}

bool Server::listens_to(ConnectionId connection) const {
  const auto found = clients_.find(connection);
  return found != clients_.end() && found->second.phase != Client::Phase::opening &&
         found->second.asked.size() < config_.asked_max;
}

std::optional<Duration> Server::silence_max(ConnectionId connection) const {
  const auto found = clients_.find(connection);
  if (found == clients_.end() || found->second.phase != Client::Phase::open) return std::nullopt;
  return std::chrono::milliseconds{found->second.timeout_ms};
}

void Server::greet(Step& step, ConnectionId connection, Client& client, ByteView frame) {
  ConnectRequest request;
  JuteReader reader{frame};
  reader.value(request);
  // A client that has seen more than this server would see time go back.
  if (reader.failed() || request.last_zxid_seen > tree_->applied()) return close(step, connection);
  client.phase = Client::Phase::opening;
  client.knows_read_only = request.read_only.has_value();
  client.timeout_ms = std::clamp(request.timeout_ms, config_.timeout_ms_min, config_.timeout_ms_max);
  client.session = request.session_id;
  client.password = request.password;
  const std::int64_t serial = ++last_serial_;
  const std::int32_t timeout_ms = client.timeout_ms;
  askers_[serial] = connection;
  if (request.session_id == no_session) return ask(step, Word{AskSession{.serial = serial, .timeout_ms = timeout_ms}});
  ask(step, Word{AskResume{.serial = serial,
                           .session = request.session_id,
                           .terms = {.timeout_ms = timeout_ms, .password = std::move(request.password)}}});
}

void Server::open(Step& step, ConnectionId connection, SessionId session, const ByteBuffer& password) {
  const auto other = by_session_.find(session);
  if (other != by_session_.end() && other->second != connection) close(step, other->second);
  Client& client = clients_.at(connection);
  client.phase = Client::Phase::open;
  client.session = session;
  by_session_[session] = connection;
  ConnectResponse response{.timeout_ms = client.timeout_ms, .session_id = session, .password = password};
  if (!client.knows_read_only) response.read_only.reset();
  append_frame(step.out.clients[connection].bytes, response);
}

void Server::refuse_session(Step& step, ConnectionId connection) {
  ConnectResponse response{.password = ByteBuffer(password_bytes)};
  if (!clients_.at(connection).knows_read_only) response.read_only.reset();
  append_frame(step.out.clients[connection].bytes, response);
  close(step, connection);
}

void Server::hear(Step& step, ConnectionId connection, Client& client, ByteView frame) {
  auto said = decode_request(frame);
  if (!said) return close(step, connection);
  if (leadership_ != nullptr) {
    leadership_->tracker.touch(client.session, step.now);
  } else {
    heard_of_.insert(client.session);
  }
  Asked asked{.header = said->header};
  if (!said->request) {
    append_frame(asked.answer.emplace(),
                 ReplyHeader{.xid = said->header.xid, .zxid = tree_->applied(), .error = said->request.error()});
    asked.ends = said->request.error() == ErrorCode::unimplemented;
    client.asked.push_back(std::move(asked));
    return answer_in_turn(step, connection);
  }
  if (!is_write(said->header.op)) {
    asked.read = std::move(*said->request);
    client.asked.push_back(std::move(asked));
    return answer_in_turn(step, connection);
  }
  const std::int64_t serial = ++last_serial_;
  const SessionId session = client.session;
  asked.serial = serial;
  asked.operations = std::visit(OperationsOf{}, *said->request);
  if (said->header.op == OpCode::sync) asked.read = *said->request;
  client.asked.push_back(std::move(asked));
  askers_[serial] = connection;
  if (leadership_ != nullptr) return order(step, {.server = config_.zab.local}, serial, session, *said->request);
  ask(step, Word{AskWrite{.serial = serial, .session = session, .frame = {frame.begin(), frame.end()}}});
}

void Server::close(Step& step, ConnectionId connection) {
  step.out.clients[connection].close = true;
  forget(connection);
}

void Server::forget(ConnectionId connection) {
  const auto client = clients_.extract(connection);
  if (client.empty()) return;
  watches_.remove(connection);
  const auto own = by_session_.find(client.mapped().session);
  if (own != by_session_.end() && own->second == connection) by_session_.erase(own);
}

void Server::close_all(Step& step) {
  while (!clients_.empty()) close(step, clients_.begin()->first);
  askers_.clear();
  ordered_.clear();
  heard_of_.clear();
}

}  // namespace squall::zookeeper
