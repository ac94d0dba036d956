// Keeps this broker in the ensemble: a session is always open or being opened, and in each one the broker registers by an
// ephemeral znode, /brokers/ids/ID. The write that makes it is the broker's epoch.
//
// A broker that comes back sooner than its last session ends finds its own znode there, and waits until it has gone.
// If its first registration finds a session there that does not expire, the id belongs to another broker: see `on_id_taken`.
// While no server answers, `controller-missing` names them every five seconds.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/config.h"
#include "broker/zookeeper/client/session.h"
#include "broker/zookeeper/controller/effects.h"
#include "core/runtime/news.h"
#include "core/runtime/world.h"

namespace squall::broker {

// With the ensemble that a node is told of by zookeeper.connect.
[[nodiscard]] zookeeper::SessionOptions session_options_of(const BrokerConfig& config);

class SessionKeeper final : public zookeeper::SessionListener {
 public:
  using SessionRef = std::shared_ptr<zookeeper::Session>;
  struct Options {
    zookeeper::SessionOptions session;
    // What its fiber holds; null when there is to be none any more.
    std::function<std::shared_ptr<void>()> life;
    // None may wait. In this order, again and again: registered in a new session, its watches, and its end.
    std::function<void(SessionRef)> on_opened;
    std::function<void(zookeeper::WatchFired)> on_watch;
    std::function<void()> on_expired;
    // Must not wait. Another session, with other listeners, has kept the broker's znode for `id_patience`.
    std::function<void(const std::string& holder)> on_id_taken{};
    Duration id_patience = Duration::max();
  };

  SessionKeeper(runtime::World& world, Options options);
  ~SessionKeeper();
  SessionKeeper(const SessionKeeper&) = delete;
  SessionKeeper& operator=(const SessionKeeper&) = delete;

  void register_broker(NodeId id, zookeeper::BrokerRegistration registration);
  // Instead of it, for who is no broker.
  void keep_open();
  // Never waits: who waits for a connection gives up, now and later.
  void end_waits();
  // May wait. Ends the session too, so that the znode goes at once, if a server answers by `deadline`.
  void stop(Instant deadline);

  // The write that made the znode; of the life before, while it is registered anew. -1 before the first.
  [[nodiscard]] zookeeper::Zxid broker_epoch() const { return broker_epoch_; }
  // May wait. False if it was stopped before the first registration.
  [[nodiscard]] bool wait_until_registered();

  // May wait. Asked again over every connection and in every session until it is answered; so a write may be refused because it
  // was done already. `connection_loss` if `deadline` came first, or it was stopped.
  template <class Request>
  [[nodiscard]] zookeeper::Result<Request> call(const Request& request, Instant deadline) {
    while (const SessionRef session = connected(deadline)) {
      auto result = session->call(request);
      if (result || !is_lost(result.error().code)) return result;
    }
    return std::unexpected(zookeeper::Error{.code = zookeeper::ErrorCode::connection_loss});
  }
  // May wait. What stands in each, several read at a time; nothing where there is no such znode, or it was stopped.
  [[nodiscard]] std::vector<std::optional<ByteBuffer>> read_all(const std::vector<std::string>& paths);

  // ---- told by the session ----
  void on_state(zookeeper::SessionState state) override;
  void on_watch(const zookeeper::WatcherEvent& event) override;

 private:
  [[nodiscard]] static bool is_lost(zookeeper::ErrorCode error) {
    return error == zookeeper::ErrorCode::connection_loss || error == zookeeper::ErrorCode::session_expired;
  }
  // May wait, until `holds()`. False: the deadline.
  [[nodiscard]] bool wait_until(Instant deadline, const std::function<bool()>& holds);
  void tell_missing();
  // May wait. Null: the deadline, or it was stopped.
  [[nodiscard]] SessionRef connected(Instant deadline);
  void run();
  [[nodiscard]] bool register_in(zookeeper::Session& session);
  void note_rival(const zookeeper::GetDataResponse& znode);

  runtime::World& world_;
  Options options_;
  runtime::News news_;
  bool stopped_ = false;
  bool kept_open_ = false;  // `run` replaces expired sessions
  NodeId id_ = no_node;
  zookeeper::BrokerRegistration registration_;
  zookeeper::Zxid broker_epoch_{-1};
  struct Rival {  // the session that holds this broker's znode
    zookeeper::SessionId session;
    Instant since;
    bool reported = false;
  };
  std::optional<Rival> rival_;
  Instant silent_since_;  // if the session is not connected
  Instant told_missing_;
  SessionRef session_;  // last: it tells of what happens to the above
};

}  // namespace squall::broker
