#include "broker/zk_mode/session_keeper.h"

#include <algorithm>
#include <utility>

#include "broker/config/quorum_addresses.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"

namespace squall::broker {

using ZnodeError = zookeeper::ErrorCode;

namespace {

constexpr Duration registration_pause = std::chrono::milliseconds{250};
constexpr Duration missing_interval = std::chrono::seconds{5};

}  // namespace

zookeeper::SessionOptions session_options_of(const BrokerConfig& config) {
  auto address = parse_ensemble(*config.text("zookeeper.connect"));
  SQUALL_ASSERT(address.has_value(), "it was read once, with the other properties");
  zookeeper::SessionOptions options;
  options.servers = std::move(address->servers);
  options.chroot = std::move(address->chroot);
  options.timeout = config.milliseconds("zookeeper.session.timeout.ms");
  options.in_flight_max = static_cast<std::size_t>(config.integer("zookeeper.max.in.flight.requests"));
  return options;
}

SessionKeeper::SessionKeeper(runtime::World& world, Options options)
    : world_{world},
      options_{std::move(options)},
      news_{world},
      silent_since_{world.now()},
      told_missing_{silent_since_},
      session_{std::make_shared<zookeeper::Session>(world, options_.session, this)} {}

SessionKeeper::~SessionKeeper() = default;

void SessionKeeper::on_state(zookeeper::SessionState) {
  silent_since_ = world_.now();
  news_.tell();
}

void SessionKeeper::on_watch(const zookeeper::WatcherEvent& event) { options_.on_watch({event.type, event.path}); }

bool SessionKeeper::wait_until(Instant deadline, const std::function<bool()>& holds) {
  while (!news_.wait_until(std::min(deadline, runtime::deadline_in(world_, missing_interval)), holds)) {
    if (runtime::has_passed(world_, deadline)) return false;
    tell_missing();
  }
  return true;
}

// Once for all who wait.
void SessionKeeper::tell_missing() {
  const Instant now = world_.now();
  if (session_->state() != zookeeper::SessionState::connecting) return;
  if (now - std::max(silent_since_, told_missing_) < missing_interval) return;
  told_missing_ = now;
  std::string servers;
  for (const runtime::Endpoint& server : options_.session.servers) {
    servers += (servers.empty() ? "" : ",") + to_string(server);
  }
  world_.emit(runtime::EventName::controller_missing, {{"for_ms", to_ms(now - silent_since_)},
                                                       {"epoch", std::int64_t{-1}},
                                                       {"voters", servers},
                                                       {"starting", std::int64_t{broker_epoch_ == zookeeper::Zxid{-1}}}});
}

SessionKeeper::SessionRef SessionKeeper::connected(Instant deadline) {
  const auto is_connected = [this] { return session_->state() == zookeeper::SessionState::connected; };
  // A session can expire before `run` starts, while the broker looks up its cluster id.
  const auto needs_renewal = [this] { return !stopped_ && !kept_open_ && session_->is_over(); };
  while (wait_until(deadline, [&] { return stopped_ || is_connected() || needs_renewal(); }) && needs_renewal()) {
    reached<"znode controller: a session expires before the broker registers">();
    session_ = std::make_shared<zookeeper::Session>(world_, options_.session, this);
  }
  return !stopped_ && is_connected() ? session_ : nullptr;
}

std::vector<std::optional<ByteBuffer>> SessionKeeper::read_all(const std::vector<std::string>& paths) {
  struct Reading {
    std::vector<std::optional<ByteBuffer>> found;
    std::vector<std::size_t> lost;  // to be read again
    std::size_t answered = 0;
  };
  const auto reading = std::make_shared<Reading>();  // the caller may be cancelled while it waits
  reading->found.resize(paths.size());
  for (std::size_t i = 0; i < paths.size(); ++i) reading->lost.push_back(i);
  while (!reading->lost.empty()) {
    const SessionRef session = connected(end_of_time);
    if (session == nullptr) break;
    const std::vector<std::size_t> asked = std::exchange(reading->lost, {});
    reading->answered = 0;
    for (const std::size_t i : asked) {
      session->send(zookeeper::GetDataRequest{.path = paths[i]}, [this, reading, i](auto result) {
        if (result) {
          reading->found[i] = std::move(result->response.data).value_or(ByteBuffer{});
        } else if (is_lost(result.error().code)) {
          reading->lost.push_back(i);
        }
        ++reading->answered;
        news_.tell();
      });
    }
    (void)news_.wait_until(end_of_time, [&] { return reading->answered == asked.size(); });
  }
  return std::move(reading->found);
}

void SessionKeeper::register_broker(NodeId id, zookeeper::BrokerRegistration registration) {
  id_ = id;
  registration_ = std::move(registration);
  keep_open();
}

void SessionKeeper::keep_open() {
  auto life = options_.life();
  if (life == nullptr) return;
  kept_open_ = true;
  world_.spawn("session-keeper", [this, life = std::move(life)] { run(); });
}

void SessionKeeper::run() {
  while (!stopped_) {
    const SessionRef session = session_;
    if (register_in(*session)) {
      news_.tell();
      options_.on_opened(session);
    }
    (void)wait_until(end_of_time, [&] { return stopped_ || session->is_over(); });
    if (stopped_) return;
    world_.metrics().counter("squall_zookeeper_session_expirations_total").add();
    options_.on_expired();
    session_ = std::make_shared<zookeeper::Session>(world_, options_.session, this);
    news_.tell();
  }
}

bool SessionKeeper::wait_until_registered() {
  const auto is_registered = [this] { return broker_epoch_ >= zookeeper::Zxid{0}; };
  (void)news_.wait_until(end_of_time, [&] { return stopped_ || is_registered(); });
  return is_registered();
}

bool SessionKeeper::register_in(zookeeper::Session& session) {
  const auto is_connected = [&] {
    (void)wait_until(end_of_time, [&] { return stopped_ || session.state() != zookeeper::SessionState::connecting; });
    return !stopped_ && !session.is_over();
  };
  if (id_ == no_node) return is_connected();
  const std::string path = zookeeper::broker_path(id_);
  while (is_connected()) {
    const WallTime wall = world_.wall_now();
    const auto made = session.call(zookeeper::Create2Request{
        .path = path, .data = encode_broker(registration_, wall), .mode = zookeeper::CreateMode::ephemeral});
    if (made) {
      broker_epoch_ = made->response.stat.created_zxid;
      return true;
    }
    if (made.error().code == ZnodeError::no_node) {
      for (const std::string_view parent : zookeeper::persistent_paths()) {
        const auto there = session.call(zookeeper::CreateRequest{.path = std::string{parent}, .data = std::nullopt});
        if (!there && there.error().code != ZnodeError::node_exists) break;  // none is left out
      }
    } else if (made.error().code == ZnodeError::node_exists) {
      const auto there = session.call(zookeeper::GetDataRequest{.path = path});
      if (there && there->response.stat.ephemeral_owner == session.id()) {
        broker_epoch_ = there->response.stat.created_zxid;
        return true;
      }
      if (there && broker_epoch_ < zookeeper::Zxid{0}) note_rival(there->response);
      (void)news_.wait_until(runtime::deadline_in(world_, registration_pause), [this] { return stopped_; });
    }
  }
  return false;
}

// A znode with this broker's own listeners is most likely that of its previous incarnation. Elections in the ensemble can keep
// such a session alive for any length of time, so it is only reported.
void SessionKeeper::note_rival(const zookeeper::GetDataResponse& znode) {
  const Instant now = world_.now();
  if (!rival_ || rival_->session != znode.stat.ephemeral_owner)
    rival_ = Rival{.session = znode.stat.ephemeral_owner, .since = now};
  const auto holder = zookeeper::decode_broker(znode.data.value_or(ByteBuffer{}));
  const bool is_other = holder && !holder->endpoints.empty() && holder->endpoints != registration_.endpoints;
  const bool overdue = now - rival_->since >= options_.id_patience;
  if ((is_other || overdue) && !std::exchange(rival_->reported, true)) {
    world_.emit(runtime::EventName::registration_refused,
                {{"node_id", id_.value()}, {"error", "DUPLICATE_BROKER_REGISTRATION"}});
  }
  if (is_other && overdue && options_.on_id_taken) {
    options_.on_id_taken(to_string(runtime::Endpoint{holder->endpoints.front().host, holder->endpoints.front().port}));
  }
}

void SessionKeeper::end_waits() {
  stopped_ = true;
  news_.tell();
}

void SessionKeeper::stop(Instant deadline) {
  end_waits();
  const SessionRef session = session_;
  // Without a connection it is not worth the wait: the ensemble ends the session by itself.
  (void)session->close(session->state() == zookeeper::SessionState::connected ? deadline : world_.now());
}

}  // namespace squall::broker
