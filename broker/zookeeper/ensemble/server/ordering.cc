// The leader's part: it decides what is asked for, and gives it its place among all transactions.
//
// What is refused gets a place, too. The asker is told it before the transaction, on the same link, and answers when it has
// applied it: by then a majority has confirmed that this was the leader.
#include "broker/zookeeper/ensemble/server/leadership.h"
#include "core/base/assert.h"

namespace squall::zookeeper {

void Server::tell(Step& step, Asker asker, const Word& answer) {
  if (asker.link == no_link) {
    if (const auto* ordered = std::get_if<Ordered>(&answer.record)) hear_answer(step, *ordered);
    if (const auto* resumed = std::get_if<Resumed>(&answer.record)) hear_answer(step, *resumed);
    return;
  }
  Aside aside;
  JuteWriter{aside.bytes}.value(answer);
  step.out.zab.messages.push_back({.link = asker.link, .message = std::move(aside)});
}

Zxid Server::propose(Step& step, Asker asker, Ordered ordered, std::vector<Change> changes) {
  SQUALL_ASSERT(ordered.error == ErrorCode::ok || changes.empty(), "a rejected request changes nothing");
  ordered.zxid = zab_.next_zxid();
  if (ordered.serial != 0) tell(step, asker, Word{ordered});
  ByteBuffer payload;
  JuteWriter{payload}.value(Transaction{.time_ms = to_ms(step.wall), .changes = std::move(changes)});
  return zab_.propose(std::make_shared<const ByteBuffer>(std::move(payload)), step.out.zab);
}

void Server::order(Step& step, Asker asker, std::int64_t serial, SessionId session, const Request& request) {
  SessionTracker& tracker = leadership_->tracker;
  if (const ErrorCode error = tracker.check(session, asker.server); error != ErrorCode::ok) {
    propose(step, asker, {.serial = serial, .error = error}, {});
    return;
  }
  tracker.touch(session, step.now);
  if (std::holds_alternative<CloseSessionRequest>(request)) return close_session(step, asker, serial, session);
  Draft draft{leadership_->outlook};
  auto changes = decide(draft, session, request);
  if (!changes) {
    propose(step, asker, {.serial = serial, .error = changes.error().error, .at = changes.error().at}, {});
    return;
  }
  draft.keep(propose(step, asker, {.serial = serial}, *std::move(changes)));
}

// Nothing that is asked for in its name from here on is done.
void Server::close_session(Step& step, Asker asker, std::int64_t serial, SessionId session) {
  Draft draft{leadership_->outlook};
  auto changes = decide(draft, session, CloseSessionRequest{});
  draft.keep(propose(step, asker, {.serial = serial}, *std::move(changes)));
  leadership_->tracker.close(session);
}

void Server::hear_question(Step& step, Asker asker, const AskWrite& question) {
  const auto said = decode_request(question.frame);
  // Its server has read it before.
  if (said && said->request) order(step, asker, question.serial, question.session, *said->request);
}

void Server::hear_question(Step& step, Asker asker, const AskSession& question) {
  OpenSession session{.timeout_ms = question.timeout_ms, .password = ByteBuffer(password_bytes)};
  random_.fill(session.password);
  const Zxid zxid = propose(step, asker, {.serial = question.serial}, {Change{std::move(session)}});
  leadership_->tracker.open(SessionId{zxid.value()}, std::chrono::milliseconds{question.timeout_ms}, asker.server, step.now);
}

void Server::hear_question(Step& step, Asker asker, const AskResume& question) {
  const auto session = tree_->sessions().find(question.session);
  const bool is_known = session != tree_->sessions().end() && session->second.password == question.terms.password;
  if (!is_known || leadership_->tracker.check(question.session, asker.server) == ErrorCode::session_expired) {
    propose(step, asker, {.serial = question.serial, .error = ErrorCode::session_expired}, {});
    return;
  }
  leadership_->tracker.open(question.session, std::chrono::milliseconds{question.terms.timeout_ms}, asker.server, step.now);
  tell(step, asker, Word{Resumed{question.serial}});
}

void Server::hear_question(Step& step, Asker /*asker*/, const HeardOf& heard) {
  for (const SessionId session : heard.sessions) leadership_->tracker.touch(session, step.now);
}

void Server::expire_sessions(Step& step) {
  for (const SessionId session : leadership_->tracker.expired(step.now)) {
    close_session(step, {.server = config_.zab.local}, 0, session);
    step.out.expired.push_back(session);
  }
}

}  // namespace squall::zookeeper
