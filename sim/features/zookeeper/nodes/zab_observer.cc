#include "sim/features/zookeeper/nodes/zab_observer.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "broker/zookeeper/store/store.h"
#include "sim/features/storage/nodes/restart_check.h"
#include "sim/features/zookeeper/history/zookeeper_waivers.h"

namespace squall::scenarios {
namespace {

using zookeeper::Zxid;

// The zxid in a file name such as "log.0000000100000002".
std::optional<Zxid> zxid_in_name(std::string_view name, std::string_view prefix) {
  if (!name.starts_with(prefix)) return std::nullopt;
  std::int64_t zxid = 0;
  const auto [end, error] = std::from_chars(name.data() + prefix.size(), name.data() + name.size(), zxid, 16);
  if (error != std::errc{} || end != name.data() + name.size()) return std::nullopt;
  return Zxid{zxid};
}

std::string_view file_name_of(std::string_view path) { return path.substr(path.rfind('/') + 1); }

zookeeper::Epoch epoch_after(std::string_view text, std::string_view key) {
  std::int32_t epoch = 0;
  const std::size_t at = text.find(key);
  if (at != std::string_view::npos) std::from_chars(text.data() + at + key.size(), text.data() + text.size(), epoch);
  return zookeeper::Epoch{epoch};
}

zookeeper::Epochs epochs_in(std::string_view text) { return {epoch_after(text, "accepted="), epoch_after(text, "current=")}; }

}  // namespace

ZabObserver::ZabObserver(MetadataTracker& cluster, CommittedZnodes& znodes, EnsembleState& ensemble, sim::Node& machine)
    : cluster_{cluster}, znodes_{znodes}, ensemble_{ensemble}, machine_{machine} {
  ensemble_.servers.push_back(this);
}

// A fiber of a process that has just died may still run until its next wait.
bool ZabObserver::is_checked() const {
  return machine_.state() == sim::NodeState::running && cluster_.can_check(zab_commit_durable_check);
}

bool ZabObserver::is_damaged() const { return zab_commit_.is_waived("promised_epoch", server_); }

// Two majorities may have only this server in common, so the order of writes can start again.
void ZabObserver::lose_znodes(zookeeper::Epoch epoch) const {
  const std::string event =
      fmt::format("{} restarted with a wiped or corrupt disk, and the leader of epoch {} is behind its earlier promises",
                  machine_.name(), epoch);
  cluster_.checks.waivers().open(znodes_lost_waiver, {}, {cluster_.checks.now(), event});
  cluster_.lose_track(event);
}

void ZabObserver::process_started(std::string data_dir) {
  data_dir_ = std::move(data_dir);
  installed_snapshot_.clear();
  applied_ = permanent_ = {};
  is_electing_ = true;
  reported_leaders_.clear();
  scan_ = {};
  sessions_.reset();
  if (!is_damaged()) return;
  forgotten_zxid_ = std::max(acknowledged_, ensemble_.committed);
  forgotten_epoch_ = std::max(forgotten_epoch_, std::exchange(durable_epochs_, {}).accepted);
}

// ---- the disk; the formats are in docs/reference/formats/ensemble.md ----

void ZabObserver::scan_log(const std::string& name) {
  constexpr std::uint64_t file_header_bytes = 16;
  constexpr std::uint64_t alignment = 8;
  sim::NameTree& names = machine_.disk(data_dir_).names();
  const std::string path = fmt::format("{}/{}", data_dir_, name);
  if (!names.is_durable(path)) return;
  if (scan_.log != name) scan_ = {.zxid = scan_.zxid, .log = name, .position = file_header_bytes};
  const sim::FileImage& file = names.find(path)->image;
  const std::uint64_t durable = file.durable_size();
  for (std::array<std::uint8_t, 24> header{}; scan_.position + header.size() <= durable;) {
    file.read(header, scan_.position);
    const std::uint64_t size =
        (header.size() + load_be<std::uint32_t>(header.data() + 4) + alignment - 1) / alignment * alignment;
    if (scan_.position + size > durable) return;
    scan_.position += size;
    scan_.zxid = std::max(scan_.zxid, Zxid{load_be<std::int64_t>(header.data() + 8)});
  }
}

bool ZabObserver::is_durable(Zxid zxid) {
  if (scan_.zxid < zxid && !scan_.log.empty() &&
      machine_.disk(data_dir_).names().find(data_dir_ + "/" + scan_.log) != nullptr) {
    scan_log(std::string{scan_.log});
  }
  if (scan_.zxid >= zxid) return true;
  sim::Disk& disk = machine_.disk(data_dir_);
  const std::vector<std::string> names = entries_of(disk, data_dir_);
  for (const std::string& name : names) {
    const auto snapshot = zxid_in_name(name, "snapshot.");
    if (snapshot > scan_.zxid && is_durable_file(disk, fmt::format("{}/{}", data_dir_, name))) scan_.zxid = *snapshot;
  }
  // A log counts only if everything before it is durable.
  for (const std::string& name : names) {
    const auto after = zxid_in_name(name, "log.");
    if (after && *after <= scan_.zxid && name >= scan_.log) scan_log(name);
  }
  return scan_.zxid >= zxid;
}

bool ZabObserver::are_durable(zookeeper::Epochs epochs) {
  const auto suffice = [&] { return durable_epochs_.accepted >= epochs.accepted && durable_epochs_.current >= epochs.current; };
  if (suffice()) return true;
  if (const auto text = durable_content(machine_.disk(data_dir_), data_dir_ + "/epochs")) durable_epochs_ = epochs_in(*text);
  return suffice();
}

void ZabObserver::check_last_log(std::string_view moment) const {
  sim::Disk& disk = machine_.disk(data_dir_);
  if (!removed_last_log_.empty()) claims_.removed(disk, removed_last_log_);
  const std::vector<std::string> names = entries_of(disk, data_dir_);
  const auto last =
      std::find_if(names.rbegin(), names.rend(), [](const std::string& name) { return name.starts_with("log."); });
  if (last == names.rend()) return;
  claims_.relies_on(disk, fmt::format("{}/{}", data_dir_, *last), moment);
}

// A power cut may keep any unsynced change of the directory and lose the others, so each must be safe alone.
void ZabObserver::changing_entry(const std::string& from, const std::string& to) {
  if (!is_checked()) return;
  if (cluster_.restarts) sample_restart(entry_trigger(from, to));
  if (to.empty()) return check_removal(from);
  if (!from.empty() && file_name_of(to) == "epochs") return check_new_epochs(from, to);
  if (file_name_of(from).starts_with("received.")) installed_snapshot_ = to;
  const auto after = zxid_in_name(file_name_of(to), "log.");
  if (!after) return;
  if (to == removed_last_log_) removed_last_log_.clear();
  const bool durable = is_durable(*after);
  durability_.expect(durable, "log_after_gap", server_,
                     "{} creates {}, but the transactions before it are durable only up to {:#x}", machine_.name(), to,
                     scan_.zxid.value());
  scan_ = {};  // recovery may not have truncated a torn end yet
}

// A server follows or leads only the last epoch that it has accepted.
void ZabObserver::check_new_epochs(const std::string& from, const std::string& to) const {
  const sim::Disk& disk = machine_.disk(data_dir_);
  const zookeeper::Epochs before = epochs_in(as_text(disk.peek(to).value_or(ByteBuffer{})));
  const zookeeper::Epochs after = epochs_in(as_text(disk.peek(from).value_or(ByteBuffer{})));
  zab_commit_.expect(after.accepted >= before.accepted && (after.current == before.current || after.current == after.accepted),
                     "epoch_change", server_, "{} changes its accepted and current epochs from {} and {} to {} and {}",
                     machine_.name(), before.accepted, before.current, after.accepted, after.current);
}

void ZabObserver::check_removal(const std::string& path) {
  const auto snapshot = zxid_in_name(file_name_of(path), "snapshot.");
  const auto transactions = zxid_in_name(file_name_of(path), "log.");
  if (!snapshot && !transactions) return;
  sim::Disk& disk = machine_.disk(data_dir_);
  std::optional<Zxid> newest_snapshot;  // that is durable
  std::optional<Zxid> next_log;
  for (const std::string& name : entries_of(disk, data_dir_)) {
    if (const auto after = zxid_in_name(name, "log."); after > transactions && !next_log) next_log = after;
    const auto zxid = zxid_in_name(name, "snapshot.");
    if (zxid && is_durable_file(disk, fmt::format("{}/{}", data_dir_, name))) newest_snapshot = zxid;
  }
  if (snapshot || next_log) {
    durability_.expect(snapshot ? newest_snapshot > snapshot : newest_snapshot >= next_log, "early_removal", server_,
                       "{} removes {}, but no durable snapshot replaces it", machine_.name(), path);
    return;
  }
  removed_last_log_ = path;
  if (installed_snapshot_.empty()) return;
  claims_.relies_on(disk, installed_snapshot_, "removes its last log");
}

void ZabObserver::recovered() {
  if (!is_checked()) return;
  check_last_log("started");
  sim::Disk& disk = machine_.disk(data_dir_);
  for (const std::string& name : entries_of(disk, data_dir_)) {
    if (name != "epochs" && !zxid_in_name(name, "snapshot.")) continue;
    claims_.relies_on(disk, fmt::format("{}/{}", data_dir_, name), "started");
  }
}

void ZabObserver::log_replaced() {
  scan_ = {};
  if (!is_checked()) return;
  check_last_log("replaced the end of its log");
  sample_restart("log replaced");
}

void ZabObserver::sample_restart(std::string_view trigger) {
  if (!cluster_.restarts || is_damaged()) return;
  cluster_.restarts->sample(machine_, data_dir_, server_, trigger, [this](const TrialRestart& restart) {
    restart.world.copy_directory(data_dir_);
    zookeeper::ServerRestored found;
    const auto store = zookeeper::Store::open(restart.world, data_dir_, found);
    if (!restart.expect(store.has_value(), "start_fails", "fail: {}", store ? "" : store.error().message)) return;
    const Zxid last = !found.entries.empty() ? found.entries.back().zxid : found.image ? found.image->zxid : Zxid{};
    restart.expect(last >= permanent_, "log_end", "end at zxid {:#x}, but the server has acknowledged and applied {:#x}",
                   last.value(), permanent_.value());
    restart.expect(found.epochs.accepted >= durable_epochs_.accepted && found.epochs.current >= durable_epochs_.current,
                   "epoch", "go back to the accepted epoch {} and the current epoch {}", found.epochs.accepted,
                   found.epochs.current);
  });
}

// ---- decisions ----

// A server joins an elected leader exactly when that leader, its followers and the server itself are a majority.
void ZabObserver::stepped(const zookeeper::Notification* heard, zookeeper::ServerId leader) {
  const bool was_electing = std::exchange(is_electing_, leader == zookeeper::no_server);
  if (!was_electing) return reported_leaders_.clear();
  if (heard == nullptr || !is_checked()) return;
  if (heard->state == zookeeper::ServerState::looking) return static_cast<void>(reported_leaders_.erase(heard->from));
  const zookeeper::ServerId elected = heard->vote.leader;
  reported_leaders_[heard->from] = elected;
  const auto own_report = reported_leaders_.find(elected);
  const bool claims_to_lead = own_report != reported_leaders_.end() && own_report->second == elected;
  const auto members = std::ranges::count_if(reported_leaders_, [&](const auto& one) { return one.second == elected; });
  const bool must_join = claims_to_lead && 2 * (members + 1) > std::ssize(ensemble_.servers);
  zab_commit_.expect(leader == (must_join ? elected : zookeeper::no_server), "join", server_,
                     "{} {} server {}, which {} of {} servers report as their leader", machine_.name(),
                     std::string_view{must_join ? "does not join" : "ends its election because of"}, elected.value(), members,
                     ensemble_.servers.size());
}

void ZabObserver::handled(const zookeeper::SessionStep& step) {
  if (machine_.state() == sim::NodeState::running) sessions_.handled(step);
}

void ZabObserver::sending(const zookeeper::LinkMessage& message) {
  if (!is_checked()) return;
  if (const auto* ack = std::get_if<zookeeper::Ack>(&message)) {
    const zookeeper::Epoch epoch = zookeeper::leader_epoch(ack->zxid);
    if (epoch < forgotten_epoch_ && is_damaged()) return lose_znodes(epoch);
    const bool durable = is_durable(ack->zxid);
    zab_commit_.expect(durable, "ack_not_durable", server_,
                       "{} acknowledged zxid {:#x}, but its log is durable only up to {:#x}", machine_.name(),
                       ack->zxid.value(), scan_.zxid.value());
    zab_commit_.expect(are_durable({.current = epoch}), "ack_epoch", server_,
                       "{} acknowledged zxid {:#x} before that epoch was durable", machine_.name(), ack->zxid.value());
    acknowledged_ = std::max(acknowledged_, ack->zxid);
    permanent_ = std::max(permanent_, std::min(applied_, ack->zxid));
    sample_restart("acknowledgement");
  } else if (const auto* info = std::get_if<zookeeper::LeaderInfo>(&message)) {
    zab_commit_.expect(are_durable({.accepted = info->epoch}), "proposed_epoch", server_,
                       "{} proposed epoch {} before that epoch was durable", machine_.name(), info->epoch);
  } else if (const auto* promise = std::get_if<zookeeper::AckEpoch>(&message); promise != nullptr && promise->counts) {
    // The promise is for a later epoch than any that this server has promised before.
    if (zab_commit_.is_waived("promised_epoch", server_)) promised_ = {};  // the fault may have erased it
    zab_commit_.expect(are_durable({.accepted = promised_ + 1}), "promised_epoch", server_,
                       "{} accepted an epoch after {} before that was durable", machine_.name(), promised_);
    promised_ = durable_epochs_.accepted;
  }
}

void ZabObserver::applied(Zxid zxid, ByteView transaction) {
  applied_ = zxid;
  if (!is_checked() || zxid <= ensemble_.committed) return;
  ensemble_.committed = zxid;
  const bool has_it = is_durable(zxid);
  const auto copies = std::ranges::count_if(
      ensemble_.servers, [&](const ZabObserver* server) { return server == this ? has_it : server->acknowledged_ >= zxid; });
  zab_commit_.expect(2 * copies > std::ssize(ensemble_.servers), "minority_commit", server_,
                     "{} committed zxid {:#x}, but it is durable on {} of {} servers", machine_.name(), zxid.value(), copies,
                     ensemble_.servers.size());
  znodes_.commit(zxid, transaction);
}

void ZabObserver::leading(zookeeper::Epoch epoch, Zxid applied) {
  if (!is_checked()) return;
  for (const ZabObserver* server : ensemble_.servers) {
    const bool is_behind = applied < server->forgotten_zxid_ || epoch <= server->forgotten_epoch_;
    if (is_behind && server->is_damaged()) return server->lose_znodes(epoch);
  }
  zab_commit_.expect(applied >= ensemble_.committed || zookeeper::leader_epoch(ensemble_.committed) > epoch,
                     "incomplete_leader", server_, "{} leads epoch {} with transactions up to {:#x}, but {:#x} is committed",
                     machine_.name(), epoch, applied.value(), ensemble_.committed.value());
  // Another server may be replacing its file with a later epoch at this moment, so its visible content counts.
  const auto followers = std::ranges::count_if(ensemble_.servers, [&](const ZabObserver* server) {
    if (server == this) return are_durable({.current = epoch});
    if (server->is_damaged() && zookeeper::leader_epoch(server->acknowledged_) >= epoch) return true;
    if (server->data_dir_.empty()) return false;
    const auto bytes = server->machine_.disk(server->data_dir_).peek(server->data_dir_ + "/epochs");
    return bytes && epochs_in(as_text(*bytes)).current >= epoch;
  });
  zab_commit_.expect(2 * followers > std::ssize(ensemble_.servers), "minority_epoch", server_,
                     "{} leads epoch {}, but {} of {} servers have stored that epoch", machine_.name(), epoch, followers,
                     ensemble_.servers.size());
}

}  // namespace squall::scenarios
