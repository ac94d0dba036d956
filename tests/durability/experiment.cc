#include "tests/durability/experiment.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/client/admin.h"
#include "core/log/log.h"
#include "core/runtime/events.h"
#include "sim/world/s3_bucket.h"

namespace squall::durability {
namespace {

using namespace std::chrono_literals;
using runtime::EventName;

constexpr Duration fencing_time = 3s;

Topology topology_of(const Group& group) {
  if (group.peers == Peers::none) return Topology::single_node;
  return group.topic == cluster_metadata ? Topology::three_combined : Topology::three_brokers;
}

// Timers are short and internal topics small. The checkpoints keep their defaults, and so does the scrubber in most groups.
broker::ConfigValues server_settings(const Group& group) {
  const bool is_alone = group.peers == Peers::none;
  broker::ConfigValues values{{"broker.heartbeat.interval.ms", "500"},    {"broker.session.timeout.ms", "2000"},
                              {"replica.lag.time.max.ms", "3000"},        {"replica.socket.timeout.ms", "3000"},
                              {"replica.fetch.backoff.ms", "200"},        {"request.timeout.ms", "3000"},
                              {"squall.shutdown.grace.ms", "3000"},       {"leader.imbalance.check.interval.seconds", "1"},
                              {"metadata.max.idle.interval.ms", "0"},     {"log.retention.check.interval.ms", "1000"},
                              {"log.segment.delete.delay.ms", "100"},     {"log.cleaner.backoff.ms", "1000"},
                              {"log.cleaner.dedupe.buffer.size", "65536"}};
  for (const char* topic : {"transaction.state.log.", "rlmm.config.remote.log.metadata.topic."}) {
    values[std::string{topic} + "num.partitions"] = "1";
    values[std::string{topic} + "replication.factor"] = is_alone ? "1" : "3";
    values[std::string{topic} + "min.isr"] = is_alone ? "1" : "2";
  }
  values["offsets.topic.num.partitions"] = "1";
  if (group.opens_on_demand) values["squall.log.start.open.max"] = "0";
  if (group.has_recovery_checkpoints) {
    values["squall.log.checkpoint.bytes"] = "1";
    values["log.flush.offset.checkpoint.interval.ms"] = "2000";
  }
  if (!group.repairs) values["squall.log.repair.enable"] = "false";
  // Nothing else in the broker reads these logs.
  const bool needs_scrubber =
      group.topic == orders && (group.kind == TopicKind::plain || group.kind == TopicKind::transactional);
  if (group.state == VictimState::in_use && needs_scrubber) values["squall.log.scrub.interval.ms"] = "2000";
  if (is_alone && group.is_live()) values["log.flush.interval.messages"] = "1";  // or a power cut may lose records
  if (group.topic == cluster_metadata) {
    values["metadata.log.segment.bytes"] = is_alone ? "700" : "1500";
    values["metadata.log.max.record.bytes.between.snapshots"] = is_alone ? "900" : "2000";
  }
  if (group.topic == remote_metadata) values["log.roll.ms"] = "4000";
  if (group.kind != TopicKind::tiered) return values;
  values["remote.log.storage.system.enable"] = "true";
  values["remote.log.manager.task.interval.ms"] = "1000";
  values["remote.log.manager.task.retry.backoff.max.ms"] = "1000";
  values["squall.remote.orphan.check.interval.ms"] = "2000";
  values["rsm.config.storage.s3.endpoint.url"] = sim::store_endpoint;
  values["rsm.config.storage.s3.bucket.name"] = sim::store_bucket;
  values["rsm.config.storage.s3.region"] = "us-east-1";
  values["rsm.config.storage.aws.access.key.id"] = sim::store_access_key;
  values["rsm.config.storage.aws.secret.access.key"] = "simulated-secret";
  return values;
}

// A replica that was copied from an empty log knows no producer whose records are all deleted.
std::string transactional_state(const log::Log* log) {
  if (log == nullptr) return "no log";
  std::string text = fmt::format("stable offset {} of {}", log->last_stable_offset().value(), log->log_end_offset().value());
  for (const auto& [id, entry] : log->producers().producers()) {
    const bool has_record = entry.last_offset() >= log->log_start_offset();
    if (!has_record && entry.current_txn_first_offset == no_offset) continue;
    text +=
        fmt::format("; producer {} epoch {} sequence {} at {}, transaction from {}", id.value(), entry.producer_epoch.value(),
                    entry.last_sequence(), entry.last_offset().value(), entry.current_txn_first_offset.value());
  }
  return text;
}

}  // namespace

std::vector<Group> all_groups() {
  using enum TopicKind;
  using enum VictimState;
  const std::vector<std::tuple<const char*, TopicKind, const char*>> logs{
      {"plain", plain, orders},   {"compacted", compacted, orders},      {"transactional", transactional, orders},
      {"tiered", tiered, orders}, {"metadata", plain, cluster_metadata}, {"remote-metadata", tiered, remote_metadata}};
  const std::vector<std::tuple<const char*, VictimState, Peers>> states{
      {"stopped/peers-up", stopped, Peers::up},          {"killed/peers-up", killed, Peers::up},
      {"stopped/last", stopped, Peers::stopped_first},   {"killed/last", killed, Peers::stopped_first},
      {"stopped/sole-isr", stopped, Peers::out_of_sync}, {"killed/sole-isr", killed, Peers::out_of_sync},
      {"stopped/single", stopped, Peers::none},          {"killed/single", killed, Peers::none},
      {"running/peers-up", running, Peers::up},          {"running/single", running, Peers::none},
      {"diverged/peers-up", diverged, Peers::up}};
  std::vector<Group> groups;
  for (const auto& [log_name, kind, topic] : logs) {
    for (const auto& [state_name, state, peers] : states) {
      Group group{fmt::format("{}/{}", log_name, state_name), kind, topic, state, peers};
      // These would repeat another group.
      if (group.topic != orders && peers == Peers::out_of_sync) continue;
      if (group.topic == remote_metadata && group.is_live()) continue;
      groups.push_back(std::move(group));
    }
    if (std::string_view{topic} == cluster_metadata) continue;
    groups.push_back({fmt::format("{}/in-use/peers-up", log_name), kind, topic, in_use, Peers::up});
    if (std::string_view{topic} != orders || kind == tiered) continue;  // which keeps only one closed segment
    for (const auto& [name, damage] :
         {std::pair{"peers-lack-segments", PeerDamage::missing_segments}, {"peers-corrupt", PeerDamage::corrupt_batches}})
      groups.push_back({fmt::format("{}/stopped/{}", log_name, name), kind, topic, stopped, Peers::up, damage});
  }
  for (const auto& [log_name, kind, topic] :
       {std::tuple{"offsets", plain, consumer_offsets}, {"transaction-state", transactional, transaction_state}}) {
    groups.push_back({fmt::format("{}/in-use/peers-up", log_name), kind, topic, in_use, Peers::up});
    groups.push_back({fmt::format("{}/in-use/no-repair", log_name), kind, topic, in_use, Peers::up, PeerDamage::none, false});
  }
  groups.push_back({"compacted/stopped/old-backup", compacted, orders, stopped, Peers::none, PeerDamage::none, true, true});
  return groups;
}

Experiment::Experiment(Group group, bool prints_events)
    : group_{std::move(group)},
      cluster_{group_.name, topology_of(group_), server_settings(group_)},
      history_{.kind = group_.kind} {
  if (prints_events) cluster_.print_events();
  write_history();
  if (group_.state == VictimState::diverged) {
    cluster_.isolate_victim();
    write_uncommitted(cluster_);
    cluster_.run_for(3 * fencing_time);
  }
  if (!group_.is_live()) take_victim_down();
  if (!group_.has_coordinator()) return;
  prefer_leader(cluster_, group_.topic, 2);
  cluster_.require(cluster_.run_until([this] { return cluster_.leads(2, group_.topic); }, recovery_limit),
                   "the coordinator stays");
}

// The restart in the middle adds leader epochs, and supplies an older version of every file.
void Experiment::write_history() {
  cluster_.require(cluster_.run_until([this] { return cluster_.is_in_sync(); }, recovery_limit), "the cluster does not start");
  create_orders(cluster_, group_.kind, group_.peers == Peers::up || group_.peers == Peers::stopped_first ? 2 : 1,
                group_.restores_backup);
  prefer_leader(cluster_, orders, victim);
  write_round(cluster_, history_);
  cluster_.run_for(background_time);
  if (group_.topic == consumer_offsets) commit_offsets(cluster_, last_committed_offset);
  if (group_.topic == remote_metadata || group_.has_coordinator()) prefer_leader(cluster_, group_.topic, victim);
  cluster_.stop(victim);
  older_ = read_files(cluster_.victim_disk(), group_.log());
  cluster_.start(victim);
  cluster_.require(make_victim_lead(), "the intact victim does not become the leader");
  for (int round = 0; round < 2; ++round) {
    write_round(cluster_, history_);
    cluster_.run_for(background_time);
  }
  delete_oldest(cluster_, history_, 1);
  cluster_.run_for(background_time);
  if (group_.kind == TopicKind::compacted) {
    cluster_.require(cluster_.victim_logged(EventName::log_cleaned, orders_log), "the log was not compacted");
  } else if (group_.kind == TopicKind::tiered) {
    cluster_.require(cluster_.victim_logged(EventName::local_log_start_moved, orders_log), "no segment is only in the store");
  }
}

void Experiment::take_victim_down() {
  if (group_.peers == Peers::stopped_first || group_.peers == Peers::out_of_sync) {
    cluster_.stop(3);
    if (group_.peers == Peers::stopped_first) write_round(cluster_, history_);  // node 2 has the only other copy of these
    cluster_.run_for(background_time);
    cluster_.stop(2);
  }
  // After a kill, only a periodic checkpoint can tell a lost tail from records that were never written.
  cluster_.run_for(6s);
  group_.state == VictimState::killed ? cluster_.kill(victim) : cluster_.stop(victim);
  for (const std::int32_t peer : {2, 3}) {
    if (group_.peer_damage == PeerDamage::none) break;
    cluster_.stop(peer);
    sim::Disk& disk = cluster_.disk_of(peer);
    apply_damage(damage_for_peer(read_files(disk, group_.log()), group_.peer_damage, peer == 2), disk);
  }
  cluster_.run_for(fencing_time);
}

std::vector<Damage> Experiment::damages(bool mixes_pairs) {
  const Files files = read_files(cluster_.victim_disk(), group_.log());
  if (group_.restores_backup) return {{.name = "intact"}, restore_closed_segments(files, older_, group_.log())};
  if (group_.state == VictimState::in_use || group_.peer_damage != PeerDamage::none) {
    std::vector<Damage> singles =
        enumerate_single_files(files, older_, !group_.repairs || group_.peer_damage != PeerDamage::none);
    singles.insert(singles.begin(), Damage{.name = "intact"});
    return singles;
  }
  std::vector<Damage> all;
  if (!group_.is_live()) all = enumerate_damage(files, older_, group_.log(), mixes_pairs);
  all.insert(all.begin(), Damage{.name = "intact", .gets_power_cuts = true});
  // Without a peer that is known to be in sync, a power cut after a kill may lose what was never flushed.
  if (group_.state == VictimState::killed) {
    const bool has_copy = group_.peers == Peers::up || group_.peers == Peers::stopped_first;
    for (Damage& damage : all) damage.gets_power_cuts = has_copy && damage.changes.empty();
  }
  return all;
}

// The victim gets the chance to lead alone, and then with the peer that stopped first.
void Experiment::restart_nodes() {
  cluster_.start(victim);
  for (std::int32_t peer = 2; peer <= 3 && group_.peer_damage != PeerDamage::none; ++peer) cluster_.start(peer);
  if (group_.peers == Peers::up || group_.peers == Peers::none) return;
  read_until_complete(1s);
  cluster_.start(3);
  cluster_.run_for(group_.topic == cluster_metadata ? 5s : 1s);
  cluster_.start(2);
}

void Experiment::change_live_log(bool checks_activity) {
  std::vector expected{EventName::log_truncated};
  if (group_.state == VictimState::diverged) {
    cluster_.heal();
  } else {
    write_round(cluster_, history_);
    delete_oldest(cluster_, history_, group_.kind == TopicKind::transactional ? 2 : 6);
    expected = {EventName::segment_rolled,
                group_.kind == TopicKind::compacted ? EventName::segment_swap : EventName::segment_deleted};
  }
  cluster_.run_for(background_time);
  for (const EventName event : expected) {
    const auto happened = [&] { return cluster_.victim_logged(event, orders_log); };
    if (!cluster_.run_until(happened, 10s) && checks_activity) cluster_.fail(fmt::format("no {} event", to_string(event)));
  }
}

// The controller moves partitions to their preferred leader. The quorum has none, so its leaders are restarted.
bool Experiment::make_victim_lead() {
  const bool is_quorum = group_.topic == cluster_metadata;
  const auto is_settled = [&] {
    return cluster_.victim_leads(orders) && (is_quorum || cluster_.victim_leads(group_.topic)) && cluster_.is_in_sync() &&
           cluster_.active_controller() != 0;
  };
  for (int elections = 0; elections < 30 && cluster_.run_until(is_settled, recovery_limit); ++elections) {
    const std::int32_t active = cluster_.active_controller();
    if (!is_quorum || active == victim) return true;
    cluster_.stop(active);
    cluster_.start(active);
  }
  reading_ = {Reading::Kind::incomplete, "the victim does not lead with all replicas in sync"};
  return false;
}

bool Experiment::read_until_complete(Duration limit) {
  const auto is_decided = [this] {
    if (reading_.kind != Reading::Kind::skipped) reading_ = read_back(cluster_, history_);
    return reading_.kind != Reading::Kind::incomplete || cluster_.victim_refuses_to_start();
  };
  cluster_.run_until(is_decided, limit);
  return reading_.kind == Reading::Kind::complete;
}

// The second read shows what the victim's cleaner, retention and uploads have done with the damaged log.
bool Experiment::recovers() {
  const bool leads = read_until_complete(group_.peers == Peers::none ? 10s : recovery_limit) && make_victim_lead();
  cluster_.stop_counting();
  if (!leads) return false;
  if (!write_one(cluster_, history_)) {
    reading_ = {Reading::Kind::incomplete, "the partition accepts no writes"};
    return false;
  }
  cluster_.run_for(background_time);
  if (!read_until_complete(recovery_limit)) return false;
  if (group_.peers != Peers::none) compare_with_peer();
  return true;
}

void Experiment::compare_with_peer() {
  const auto state_of = [this](std::int32_t id) { return transactional_state(cluster_.log_of(id, orders)); };
  if (cluster_.run_until([&] { return state_of(victim) == state_of(2); }, 5s)) return;
  cluster_.fail(fmt::format("the victim has [{}], but its peer has [{}]", state_of(victim), state_of(2)));
}

// The victim has not served every record by itself.
void Experiment::require_reason_for_outage(const Damage& damage, Loss loss) {
  const auto changes = [&](std::string_view name) {
    return std::ranges::count_if(damage.changes, [&](const auto& change) { return change.first.contains(name); });
  };
  if (cluster_.victim_refuses_to_start()) {
    return cluster_.require(
        group_.topic == cluster_metadata || changes("meta.properties") + changes("bootstrap.checkpoint") > 0,
        "needless outage: " + cluster_.victim_error());
  }
  // Only its manifest shows that a compacted log is complete, or where a tiered log starts.
  const bool needs_manifest = group_.kind == TopicKind::compacted || group_.kind == TopicKind::tiered;
  if (needs_manifest && changes("/log-manifest") >= 2) return;
  cluster_.require(group_.peers == Peers::none, "needless outage, although the peers have every record: " + reading_.detail);
  cluster_.require(loss != Loss::none, "needless outage, although no record is lost: " + reading_.detail);
  if (loss != Loss::oldest_segment || needs_manifest || group_.topic != orders) return;
  const log::Log* const log = cluster_.log_of(victim, orders);
  cluster_.require(log != nullptr, "needless outage, although only the oldest segment is lost");
  history_.committed.erase(history_.committed.begin(), history_.committed.lower_bound(log->log_start_offset()));
  reading_ = {};
  if (history_.committed.empty() || !recovers()) cluster_.fail("the later segments are not served: " + reading_.detail);
}

void Experiment::follow_manual() {
  cluster_.stop(victim);
  cluster_.run_for(fencing_time);
  if (group_.peers == Peers::out_of_sync) {
    cluster_.run_client([this](runtime::World& world) {
      client::Admin admin{world, cluster_.bootstrap()};
      (void)admin.elect_unclean_leader({orders, PartitionIndex{0}}, world.now() + 10s);  // a peer may lead already
    });
  }
  if (cluster_.victim_refuses_to_start()) cluster_.replace_victim_disk();
  cluster_.start(victim);
}

bool Experiment::is_damage_named() const {
  for (const EventName event :
       {EventName::log_damaged, EventName::records_lost, EventName::log_quarantined, EventName::remote_data_damaged}) {
    if (cluster_.victim_logged(event, group_.log()) || cluster_.victim_logged(event, orders_log)) return true;
  }
  return cluster_.victim_refuses_to_start();
}

Outcome Experiment::run(const Damage& damage, std::uint64_t cut, sim::PowerCut fates) {
  const bool has_deleted = group_.topic == orders && group_.kind != TopicKind::compacted;
  const Loss loss = loss_of(damage, read_files(cluster_.victim_disk(), group_.log()), group_.log(),
                            has_deleted ? history_.committed.begin()->first : Offset{0});
  apply_damage(damage, cluster_.victim_disk());
  cluster_.count_disk_calls(cut, fates);
  if (group_.state == VictimState::in_use) {
    use_damaged_log(damage);
    if (!group_.repairs) return Outcome::complete;
  } else {
    const bool may_resign =
        group_.peers == Peers::out_of_sync && group_.state == VictimState::stopped && group_.topic == orders;
    if (may_resign && loss != Loss::none && damage.changes.size() == 1 && !damage.gets_power_cuts) stop_after_resignation();
    group_.is_live() ? change_live_log(cut == 0) : restart_nodes();
  }
  const bool is_complete = recovers();
  cluster_.require(cluster_.disk_calls() >= cut, "the power was not cut");
  if (is_complete) return Outcome::complete;
  const auto problem = [this] { return cluster_.victim_refuses_to_start() ? cluster_.victim_error() : reading_.detail; };
  cluster_.require(!damage.changes.empty() && !group_.restores_backup, problem());
  // To the only ISR member, a shorter log after a kill looks like a power cut. The protocol permits that loss.
  const bool is_sole = group_.peers == Peers::out_of_sync;
  if (is_sole && group_.state == VictimState::killed && reading_.kind == Reading::Kind::incomplete &&
      cluster_.any_logged(EventName::records_lost, orders_log)) {
    return Outcome::loss_named;
  }
  cluster_.require(is_damage_named(), "unreported: " + problem());
  require_reason_for_outage(damage, loss);
  if (group_.peers == Peers::none) {
    accept_loss();
    return Outcome::loss_named;
  }
  cluster_.require(is_sole || cluster_.victim_refuses_to_start(), "not repaired: " + problem());
  follow_manual();
  if (!recovers()) cluster_.fail("not repaired by the operator: " + problem());
  return Outcome::complete_after_operator;
}

}  // namespace squall::durability
