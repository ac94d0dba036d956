#include "tests/zookeeper/ensemble/zab_cluster.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "core/base/overloaded.h"

namespace squall::zookeeper::testing {

ZabCluster::ZabCluster(std::size_t servers, std::size_t history_bytes_max)
    : history_bytes_max_{history_bytes_max}, servers_(servers) {
  for (std::size_t i = 0; i < servers; ++i) start(i);
}

ZabConfig ZabCluster::config(std::size_t server) const {
  ZabConfig config{
      .local = ServerId{static_cast<std::int64_t>(server) + 1}, .voters = {}, .history_bytes_max = history_bytes_max_};
  for (std::size_t i = 0; i < size(); ++i) config.voters.emplace_back(static_cast<std::int64_t>(i) + 1);
  return config;
}

std::optional<std::size_t> ZabCluster::leader() const {
  std::optional<std::size_t> newest;
  for (std::size_t i = 0; i < size(); ++i) {
    if (up(i) && zab(i).may_propose() && (!newest || zab(i).epoch() > zab(*newest).epoch())) newest = i;
  }
  return newest;
}

void ZabCluster::start(std::size_t index) {
  if (up(index)) return;
  Server& server = servers_[index];
  server.zab = std::make_unique<Zab>(config(index), ZabRestored{.epochs = server.disk.epochs, .history = server.disk.log});
  // What a snapshot holds was committed; the rest of the log may have been.
  const auto end = std::ranges::upper_bound(committed_zxids_, server.disk.log.start());
  server.applied = static_cast<std::size_t>(end - committed_zxids_.begin());
  ZabEffects effects;
  server.zab->start(now_, effects);
  carry_out(index, std::move(effects));
}

void ZabCluster::crash(std::size_t index, std::size_t kept) {
  if (!up(index)) return;
  Server& server = servers_[index];
  server.zab = nullptr;
  for (; kept > 0 && !server.disk.unsynced.empty(); --kept) {
    server.disk.log.append(server.disk.unsynced.front());
    server.disk.unsynced.pop_front();
  }
  server.disk.unsynced.clear();
  server.disk.flushes.clear();
  std::erase_if(votes_, [&](const auto& one) { return one.first.first == index || one.first.second == index; });
  while (true) {
    const auto link = std::ranges::find_if(
        links_, [&](const Link& one) { return one.follower.server == index || one.leader.server == index; });
    if (link == links_.end()) return;
    const bool followed = link->follower.server == index;
    close(index, followed ? link->follower.link : link->leader.link);
  }
}

void ZabCluster::start_all() {
  for (std::size_t i = 0; i < size(); ++i) {
    servers_[i].dies = false;
    start(i);
  }
}

void ZabCluster::step(std::size_t index, const ZabEvent& event) {
  ZabEffects effects;
  servers_[index].zab->step(now_, event, effects);
  carry_out(index, std::move(effects));
}

void ZabCluster::carry_out_disk(Server& server, const DiskOperation& operation) {
  Disk& disk = server.disk;
  std::visit(Overloaded{[&](const StoreEpochs& store) { disk.epochs = store.epochs; },
                        [&](const AppendEntry& append) { disk.unsynced.push_back(append.entry); },
                        [&](const TruncateLog& truncate) {
                          for (const Entry& entry : disk.unsynced) disk.log.append(entry);
                          disk.unsynced.clear();
                          disk.log.truncate(truncate.last);
                        },
                        [&](const InstallSnapshot& install) {
                          disk.log = History{install.zxid};
                          disk.unsynced.clear();
                        },
                        [&](const FlushLog& flush) { disk.flushes.push_back(flush); }},
             operation);
}

void ZabCluster::carry_out(std::size_t index, ZabEffects effects) {
  Server& server = servers_[index];
  check(index);
  if (std::exchange(server.dies, false)) return crash(index);
  for (const DiskOperation& operation : effects.disk) carry_out_disk(server, operation);
  for (const NotificationTo& one : effects.notifications) {
    const auto to = static_cast<std::size_t>(one.to.value() - 1);
    if (up(to)) votes_[{index, to}] = one.notification;
  }
  for (const OpenLink& open : effects.opens) {
    const auto to = static_cast<std::size_t>(open.leader.value() - 1);
    const LinkId name = up(to) ? servers_[to].zab->name_link() : no_link;
    links_.push_back({.follower = {index, open.link, {}}, .leader = {to, name, {}}});
  }
  for (MessageTo& one : effects.messages) {
    for (Link& link : links_) {
      if (link.follower.server == index && link.follower.link == one.link) link.leader.inbox.push_back(one.message);
      if (link.leader.server == index && link.leader.link == one.link) link.follower.inbox.push_back(one.message);
    }
  }
  for (const LinkId link : effects.closes) close(index, link);
}

// The other end hears of it, and nothing more that was under way.
void ZabCluster::close(std::size_t index, LinkId closed) {
  const auto found = std::ranges::find_if(links_, [&](const Link& link) {
    return (link.follower.server == index && link.follower.link == closed) ||
           (link.leader.server == index && link.leader.link == closed);
  });
  if (found == links_.end()) return;
  const bool by_follower = found->follower.server == index && found->follower.link == closed;
  const End other = by_follower ? found->leader : found->follower;
  links_.erase(found);
  if (up(other.server) && other.link != no_link) step(other.server, LinkClosed{other.link});
}

void ZabCluster::propose(std::size_t index, std::string payload) {
  if (!up(index) || !zab(index).may_propose()) return;
  ZabEffects effects;
  servers_[index].zab->propose(std::make_shared<const ByteBuffer>(payload.begin(), payload.end()), effects);
  carry_out(index, std::move(effects));
}

void ZabCluster::tick(std::size_t index) {
  if (!up(index)) return;
  now_ = std::max(now_, zab(index).next_deadline());
  step(index, Tick{});
}

bool ZabCluster::flush(std::size_t index) {
  Disk& disk = servers_[index].disk;
  if (!up(index) || disk.flushes.empty()) return false;
  const FlushLog flush = disk.flushes.front();
  disk.flushes.erase(disk.flushes.begin());
  while (!disk.unsynced.empty() && disk.unsynced.front().zxid <= flush.last) {
    disk.log.append(disk.unsynced.front());
    disk.unsynced.pop_front();
  }
  step(index, LogFlushed{.generation = flush.generation, .last = flush.last});
  return true;
}

void ZabCluster::snapshot(std::size_t index) {
  if (!up(index)) return;
  Server& server = servers_[index];
  server.disk.log.trim(std::min(zab(index).committed(), server.disk.log.last()), 0);
  server.zab->trim(zab(index).committed());
}

std::size_t ZabCluster::queues() const { return votes_.size() + 2 * links_.size(); }

void ZabCluster::deliver(std::size_t queue) {
  if (queue < votes_.size()) {
    const auto vote = votes_.extract(std::next(votes_.begin(), static_cast<std::ptrdiff_t>(queue)));
    return step(vote.key().second, NotificationReceived{vote.mapped()});
  }
  Link& link = links_[(queue - votes_.size()) / 2];
  if ((queue - votes_.size()) % 2 == 0) {
    deliver(link.leader, link.follower);
  } else {
    deliver(link.follower, link.leader);
  }
}

void ZabCluster::deliver(End& end, End& other) {
  if (!up(end.server) || end.link == no_link) return close(other.server, other.link);  // refused
  if (end.inbox.empty()) return;
  const LinkMessage message = std::move(end.inbox.front());
  end.inbox.pop_front();
  if (const auto* snapshot = std::get_if<SnapshotOf>(&message)) {
    const auto holds = std::ranges::upper_bound(committed_zxids_, snapshot->zxid);
    const std::size_t before = servers_[end.server].applied;
    servers_[end.server].applied = std::max(before, static_cast<std::size_t>(holds - committed_zxids_.begin()));
    return step(end.server, SnapshotReceived{.link = end.link, .zxid = snapshot->zxid});
  }
  step(end.server, MessageReceived{.link = end.link, .message = message});
}

void ZabCluster::lose_vote(Random& random) {
  if (!votes_.empty()) votes_.erase(std::next(votes_.begin(), static_cast<std::ptrdiff_t>(random.below(votes_.size()))));
}

void ZabCluster::break_link(Random& random) {
  if (links_.empty()) return;
  const Link link = links_[random.below(links_.size())];
  if (random.chance(1, 2)) {
    close(link.follower.server, link.follower.link);
    if (up(link.follower.server)) step(link.follower.server, LinkClosed{link.follower.link});
  } else {
    close(link.leader.server, link.leader.link);
    if (up(link.leader.server) && link.leader.link != no_link) step(link.leader.server, LinkClosed{link.leader.link});
  }
}

void ZabCluster::check(std::size_t index) {
  Server& server = servers_[index];
  const Zab& zab = *server.zab;
  EXPECT_EQ(zab.contradiction(), "");
  if (zab.may_propose()) {
    const auto [known, is_new] = leaders_.emplace(zab.epoch(), index);
    EXPECT_TRUE(is_new || known->second == index) << "two leaders in epoch " << zab.epoch().value();
  }
  while (true) {
    const Zxid last = server.applied == 0 ? Zxid{0} : committed_zxids_[server.applied - 1];
    const Entry* next = last < zab.history().start() ? nullptr : zab.history().next(last);
    if (next == nullptr || next->zxid > zab.committed()) break;
    const std::string payload{next->payload->begin(), next->payload->end()};
    if (server.applied == committed_.size()) {
      committed_.push_back(payload);
      committed_zxids_.push_back(next->zxid);
    }
    EXPECT_EQ(committed_[server.applied], payload) << "server " << index << " commits another order";
    EXPECT_EQ(committed_zxids_[server.applied], next->zxid) << "server " << index << " lacks what was committed";
    ++server.applied;
  }
}

bool ZabCluster::settle() {
  for (int round = 0; round < 20'000; ++round) {
    bool moved = false;
    for (std::size_t i = 0; i < size(); ++i) {
      while (flush(i)) moved = true;
    }
    for (std::size_t queue = 0; queue < queues(); ++queue) {
      const std::size_t before = queues();
      deliver(queue);
      if (queues() != before) break;  // they have other numbers now
    }
    const bool quiet = votes_.empty() && std::ranges::all_of(links_, [](const Link& link) {
                         return link.follower.inbox.empty() && link.leader.inbox.empty();
                       });
    if (moved || !quiet) continue;
    const bool agree = std::ranges::all_of(servers_, [&](const Server& server) {
      return server.zab == nullptr || (server.zab->is_broadcasting() && server.applied == committed_.size());
    });
    if (agree) return true;
    std::size_t earliest = size();
    for (std::size_t i = 0; i < size(); ++i) {
      if (up(i) && (earliest == size() || zab(i).next_deadline() < zab(earliest).next_deadline())) earliest = i;
    }
    tick(earliest);
  }
  return false;
}

}  // namespace squall::zookeeper::testing
