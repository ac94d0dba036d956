// Servers of a broadcast without a world: every message, flush and tick is delivered when the test says so. What must hold of
// them is checked after each step: one order of what is committed, nothing committed lost, one leader an epoch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/zookeeper/ensemble/zab/zab.h"
#include "core/base/random.h"

namespace squall::zookeeper::testing {

class ZabCluster {
 public:
  explicit ZabCluster(std::size_t servers, std::size_t history_bytes_max = 1 << 20);

  [[nodiscard]] std::size_t size() const { return servers_.size(); }
  [[nodiscard]] bool up(std::size_t server) const { return servers_[server].zab != nullptr; }
  [[nodiscard]] const Zab& zab(std::size_t server) const { return *servers_[server].zab; }
  [[nodiscard]] const std::vector<std::string>& committed() const { return committed_; }
  [[nodiscard]] std::optional<std::size_t> leader() const;  // that may propose

  void start(std::size_t server);
  // Of what is not synced, the first `kept` entries survive.
  void crash(std::size_t server, std::size_t kept = 0);
  // It crashes in its next step: clients have seen what that committed, and nothing else has come of it.
  void crash_in_next_step(std::size_t server) { servers_[server].dies = up(server); }
  [[nodiscard]] std::size_t unsynced(std::size_t server) const { return servers_[server].disk.unsynced.size(); }
  void propose(std::size_t server, std::string payload);
  // Time goes on to the server's next deadline; it alone is told.
  void tick(std::size_t server);
  // The oldest flush under way completes. False if there is none.
  bool flush(std::size_t server);
  // Keeps the state in place of the log, as far as it is committed.
  void snapshot(std::size_t server);

  // Messages under way, of votes and of links. Each delivers the first of one queue.
  [[nodiscard]] std::size_t queues() const;
  void deliver(std::size_t queue);
  void lose_vote(Random& random);
  void break_link(Random& random);

  // All that is under way is delivered, in order, until nothing is, and every server that runs follows or leads. False if that
  // takes too long.
  bool settle();
  void start_all();

 private:
  struct Disk {
    Epochs epochs;
    History log;
    std::deque<Entry> unsynced;
    std::vector<FlushLog> flushes;  // under way
  };
  struct Server {
    std::unique_ptr<Zab> zab;
    Disk disk;
    std::size_t applied = 0;  // of `committed_`
    bool dies = false;        // in its next step
  };
  struct End {
    std::size_t server;
    LinkId link;
    std::deque<LinkMessage> inbox;  // to this end
  };
  struct Link {
    End follower;
    End leader;
  };

  void carry_out(std::size_t server, ZabEffects effects);
  void carry_out_disk(Server& server, const DiskOperation& operation);
  void step(std::size_t server, const ZabEvent& event);
  void deliver(End& end, End& other);
  void check(std::size_t server);
  void close(std::size_t server, LinkId link);
  [[nodiscard]] ZabConfig config(std::size_t server) const;

  std::size_t history_bytes_max_;
  Instant now_{};
  std::vector<Server> servers_;
  std::map<std::pair<std::size_t, std::size_t>, Notification> votes_;  // by sender and receiver: the newest
  std::deque<Link> links_;
  std::vector<std::string> committed_;
  std::vector<Zxid> committed_zxids_;
  std::map<Epoch, std::size_t> leaders_;
};

}  // namespace squall::zookeeper::testing
