#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "core/runtime/deadline.h"
#include "core/runtime/news.h"
#include "sim/features/records/history/stays_available.h"
#include "sim/features/zookeeper/znode_reporter.h"
#include "sim/features/zookeeper/znode_round.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios {
namespace {

using zookeeper::Error;
using zookeeper::ErrorCode;
using zookeeper::Result;

constexpr std::size_t sequential_kept = 5;  // of one client, before it deletes the oldest
constexpr int ephemerals_of_a_session = 3;

// Changes the znodes that all clients of its workload share, and some of its own; reads and watches them. Requests are sent
// without waiting for the answers of those before. A session that has expired is followed by the next one.
class ZnodeClient {
 public:
  ZnodeClient(const ZnodeClients& clients, StaysAvailable& availability, ImpactMeter& impact, ClientNode& node,
              runtime::World& world)
      : clients_{clients},
        availability_{availability},
        impact_{impact},
        world_{world},
        plan_{clients.cluster.plan.workloads[node.workload]},
        random_{world.fork_random("workload")},
        id_{clients.model.next_client++},
        answered_{world} {}

  void run() {
    while (cluster_.sending && cluster_.now() < cluster_.begun + plan_.start) pause(std::chrono::milliseconds{500});
    availability_.sending(plan_.index, cluster_.now());
    while (goes_on()) live();
    availability_.stopped(plan_.index, cluster_.now());
  }

 private:
  struct Known {  // of a shared znode, as it was last heard of
    zookeeper::Zxid created{};
    std::int32_t version = 0;
  };

  [[nodiscard]] bool goes_on() const {
    return cluster_.sending && !(plan_.stop && cluster_.now() >= cluster_.begun + *plan_.stop);
  }
  void pause(Duration duration) { runtime::sleep_for(world_, duration); }

  // One session, from its beginning to its end.
  void live() {
    ZnodeReporter reporter{clients_};
    zookeeper::Session session{world_,
                               {.servers = cluster_.ensemble_endpoints(),
                                .timeout = plan_.session_timeout,
                                .in_flight_max = static_cast<std::size_t>(plan_.in_flight)},
                               &reporter};
    reporter.follow(session);
    reporter_ = &reporter;
    session_ = &session;
    ephemerals_ = 0;
    watched_.clear();
    while (goes_on() && !session.is_over()) {
      const Instant waits_since = cluster_.now();
      if (!session.wait_until_connected(world_.now() + std::chrono::milliseconds{200})) {
        timer_.was_disconnected(waits_since);
        continue;
      }
      clients_.model.quiet.operation_issued(plan_.index, cluster_.now());
      do_one(plan_.znode_operations[random_.below(plan_.znode_operations.size())]);
      const Duration interval = random_.exponential(Duration{plan_.interval_ns});
      pause(std::min<Duration>(interval, std::chrono::seconds{1}));
    }
    (void)answered_.wait_until(runtime::deadline_in(world_, plan_.request_timeout), [this] { return under_way_ == 0; });
    if (!session.is_over()) look_once_more();
    if (session.is_over()) return;
    clients_.checks.ephemerals.ending(session.id());
    const auto closed = session.close(runtime::deadline_in(world_, plan_.request_timeout));
    if (closed) reporter.closed(*closed);
  }

  // A watch that has not told by now, of a change that was, is lost: a read shows the change.
  void look_once_more() {
    if (!session_->call(zookeeper::SyncRequest{.path = plan_.topic})) return;
    for (const std::string& path : std::exchange(watched_, {})) read(path, zookeeper::GetDataRequest{.path = path});
    list();
    (void)answered_.wait_until(runtime::deadline_in(world_, plan_.request_timeout), [this] { return under_way_ == 0; });
  }

  void do_one(ZnodeOperation operation) {
    const std::string path = some_path();
    switch (operation) {
      case ZnodeOperation::create: return create(path);
      case ZnodeOperation::set: return set(path);
      case ZnodeOperation::remove: return remove(path);
      case ZnodeOperation::multi: return guarded_set(path);
      case ZnodeOperation::read: return read(path, zookeeper::GetDataRequest{.path = path});
      case ZnodeOperation::sync: return sync(path);
      case ZnodeOperation::watch: return watch(path);
      case ZnodeOperation::list: return list();
      case ZnodeOperation::sequential: return sequential();
      case ZnodeOperation::ephemeral: return ephemeral();
      case ZnodeOperation::test_znodes:
        return conformance::run_znode_round(clients_, *session_, random_,
                                            fmt::format("{}/api-{}-{}", plan_.topic, id_ + 1, ++written_));
    }
  }

  [[nodiscard]] std::string some_path() {
    return fmt::format("{}/{}", plan_.topic, random_.below(static_cast<std::uint64_t>(plan_.znodes)));
  }
  [[nodiscard]] ByteBuffer next_data() {
    const std::int64_t size = plan_.data_size.draw(random_);
    return znode_data(id_, ++written_, static_cast<std::size_t>(size));
  }

  // Sends `request`; `take` gets the answer, unless there was none.
  template <class Request, class Take>
  void send(const Request& request, Take take) {
    ++under_way_;
    const Instant began = timer_.start();
    session_->send(request, [this, began, take = std::move(take)](Result<Request> result) {
      --under_way_;
      // The clients race for the same znodes, so a response such as NoNode or BadVersion is a normal result.
      const bool has_response =
          result || (result.error().fate == Error::Fate::refused && result.error().code != ErrorCode::session_expired);
      has_response ? timer_.succeeded(began) : timer_.failed();
      answered_.tell();
      if (result) {
        ++clients_.model.tally.operations;
      } else if (result.error().fate != Error::Fate::refused) {
        ++clients_.model.tally.client_errors;
      }
      if (!result) reporter_->failed(result.error());
      take(std::move(result));
    });
  }
  void acknowledged() { availability_.acknowledged(plan_.index, cluster_.now()); }

  void create(const std::string& path) {
    const ByteBuffer data = next_data();
    const ZnodeSent sent = reporter_->sending();
    send(zookeeper::Create2Request{.path = path, .data = data}, [=, this](const Result<zookeeper::Create2Request>& result) {
      if (!result) return;
      acknowledged();
      reporter_->created(path, result->response.stat, data, sent);
      known_[path] = {result->response.stat.created_zxid, 0};
    });
  }

  // Of the version that is known, if one is: then nobody else's update may be lost.
  void set(const std::string& path) {
    const auto known = known_.find(path);
    const std::int32_t expected =
        known == known_.end() || random_.chance(1, 8) ? zookeeper::any_version : known->second.version;
    const ByteBuffer data = next_data();
    const ZnodeSent sent = reporter_->sending();
    send(zookeeper::SetDataRequest{.path = path, .data = data, .version = expected},
         [=, this](const Result<zookeeper::SetDataRequest>& result) {
           if (!result) return forget(path);
           acknowledged();
           const zookeeper::Stat& stat = result->response.stat;
           reporter_->updated(path, expected, stat, data, sent);
           known_[path] = {stat.created_zxid, stat.version};
         });
  }
  void forget(const std::string& path) { known_.erase(path); }

  void remove(const std::string& path) {
    ZnodesSurvive& survive = clients_.checks.survive;
    const ZnodeSent sent = reporter_->sending();
    survive.deleting(path);
    send(zookeeper::DeleteRequest{.path = path}, [=, this, &survive](const Result<zookeeper::DeleteRequest>& result) {
      forget(path);
      if (result) {
        acknowledged();
        reporter_->deleted(path, result->zxid, sent);
      } else if (result.error().fate == Error::Fate::unknown) {
        return survive.deletion_lost(path);
      }
      survive.deletion_answered(path);
    });
  }

  // As a controller writes: only while the znode that counts controllers has the version that it knows. That one is never
  // deleted: made again it would begin with the same versions.
  void guarded_set(const std::string& path) {
    const std::string guard = plan_.topic + "/epoch";
    const auto known = known_.find(guard);
    if (known == known_.end()) {
      return random_.chance(1, 2) ? create(guard) : read(guard, zookeeper::GetDataRequest{.path = guard});
    }
    if (random_.chance(1, 8)) return set(guard);
    const Known found = known->second;
    const ByteBuffer data = next_data();
    const ZnodeSent sent = reporter_->sending();
    const zookeeper::MultiRequest request{{zookeeper::CheckRequest{.path = guard, .version = found.version},
                                           zookeeper::SetDataRequest{.path = path, .data = data}}};
    send(request, [=, this](const Result<zookeeper::MultiRequest>& result) {
      if (!result || result->response.error() != ErrorCode::ok) return forget(guard);
      acknowledged();
      const auto& stat = std::get<zookeeper::StatResponse>(result->response.results.back()).stat;
      reporter_->updated(path, zookeeper::any_version, stat, data, sent);
      reporter_->guarded(guard, found.created, found.version, stat.modified_zxid);
      known_[path] = {stat.created_zxid, stat.version};
    });
  }

  void read(const std::string& path, const zookeeper::GetDataRequest& request,
            std::function<void(zookeeper::Zxid)> shown = nullptr) {
    send(request, [=, this, watch = request.watch](const Result<zookeeper::GetDataRequest>& result) {
      if (result) {
        reporter_->found(path, *result, watch);
        if (watch) watched_.insert(path);
        known_[path] = {result->response.stat.created_zxid, result->response.stat.version};
        if (shown) shown(result->zxid);
      } else if (result.error().code == ErrorCode::no_node) {
        reporter_->absent(path, result.error().zxid, false);
        forget(path);
        if (shown) shown(result.error().zxid);
      }
    });
  }

  void sync(const std::string& path) {
    const ZnodeSent sent = reporter_->sending();
    const auto synced = std::make_shared<bool>(false);
    send(zookeeper::SyncRequest{.path = path},
         [synced](const Result<zookeeper::SyncRequest>& result) { *synced = result.has_value(); });
    read(path, zookeeper::GetDataRequest{.path = path}, [this, sent, synced](zookeeper::Zxid shown) {
      if (*synced) clients_.checks.zxids.synced(shown, sent.before);
    });
  }

  // What is not there can be watched by `exists` alone.
  void watch(const std::string& path) {
    if (random_.chance(1, 2)) return read(path, zookeeper::GetDataRequest{.path = path, .watch = true});
    send(zookeeper::ExistsRequest{.path = path, .watch = true}, [=, this](const Result<zookeeper::ExistsRequest>& result) {
      const bool absent = !result && result.error().code == ErrorCode::no_node;
      if (result) reporter_->exists(path, *result, true);
      if (absent) reporter_->absent(path, result.error().zxid, true);
      if (result || absent) watched_.insert(path);
    });
  }

  void list() {
    const std::string parent = ephemerals_path(plan_);
    const bool watch = random_.chance(1, 2);
    send(zookeeper::GetChildren2Request{.path = parent, .watch = watch},
         [=, this](const Result<zookeeper::GetChildren2Request>& result) {
           if (result) reporter_->listed(parent, *result, watch);
         });
  }

  void sequential() {
    if (sequential_.size() >= sequential_kept) {
      const std::string oldest = sequential_.front();
      sequential_.erase(sequential_.begin());
      return remove(oldest);
    }
    const ByteBuffer data = next_data();
    const ZnodeSent sent = reporter_->sending();
    const zookeeper::Create2Request request{
        .path = plan_.topic + "/s-", .data = data, .mode = zookeeper::CreateMode::persistent_sequential};
    send(request, [=, this](const Result<zookeeper::Create2Request>& result) {
      if (!result) return;
      acknowledged();
      sequential_.push_back(result->response.path);
      reporter_->created(result->response.path, result->response.stat, data, sent);
    });
  }

  void ephemeral() {
    if (ephemerals_ >= ephemerals_of_a_session) return list();
    ++ephemerals_;
    const std::string path = fmt::format("{}/{}-{}", ephemerals_path(plan_), id_ + 1, ++written_);
    const ZnodeSent sent = reporter_->sending();
    send(zookeeper::CreateRequest{.path = path, .mode = zookeeper::CreateMode::ephemeral},
         [=, this](const Result<zookeeper::CreateRequest>& result) {
           if (!result) return;
           acknowledged();
           reporter_->ephemeral_created(path, result->zxid, sent);
         });
  }

  const ZnodeClients& clients_;
  Cluster& cluster_ = clients_.cluster;
  StaysAvailable& availability_;
  ImpactMeter& impact_;
  runtime::World& world_;
  const WorkloadPlan& plan_;
  Random random_;
  ClientId id_;
  runtime::News answered_;
  OperationTimer timer_{impact_.operation(plan_, Operation::znode_request), plan_.topic};
  std::size_t under_way_ = 0;
  std::uint64_t written_ = 0;
  std::map<std::string, Known> known_;
  std::set<std::string> watched_;        // in this session
  std::vector<std::string> sequential_;  // of its own, the oldest first
  int ephemerals_ = 0;                   // of this session
  ZnodeReporter* reporter_ = nullptr;    // of this session
  zookeeper::Session* session_ = nullptr;
};

}  // namespace

void run_znodes(const ZnodeClients& clients, StaysAvailable& availability, ImpactMeter& impact, ClientNode& client,
                runtime::World& world) {
  ZnodeClient{clients, availability, impact, client, world}.run();
}

}  // namespace squall::scenarios
