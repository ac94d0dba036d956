#include "raft/shell/metadata_loader.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/assert.h"
#include "core/base/reached.h"
#include "core/runtime/condition.h"
#include "core/runtime/cost.h"
#include "core/runtime/deadline.h"
#include "core/runtime/events.h"
#include "core/runtime/news.h"
#include "core/runtime/wait_group.h"
#include "raft/controller/feature_support.h"
#include "raft/metadata/image_builder.h"
#include "raft/metadata/image_records.h"
#include "raft/metadata/record_version.h"
#include "raft/quorum/quorum.h"
#include "raft/shell/log_follower.h"
#include "raft/shell/metadata_log.h"

namespace squall::raft {
namespace {

using Image = std::shared_ptr<const MetadataImage>;

// How often what is behind snapshots is looked at, as in Kafka's snapshot cleaner.
constexpr Duration clean_interval = std::chrono::seconds{60};

bool touches_brokers(const protocol::MetadataRecord& record) {
  if (const auto* config = std::get_if<protocol::ConfigRecord>(&record)) {
    return config->resource_type == static_cast<std::int8_t>(ConfigResource::broker);
  }
  return std::holds_alternative<protocol::RegisterBrokerRecord>(record) ||
         std::holds_alternative<protocol::UnregisterBrokerRecord>(record) ||
         std::holds_alternative<protocol::FenceBrokerRecord>(record) ||
         std::holds_alternative<protocol::UnfenceBrokerRecord>(record) ||
         std::holds_alternative<protocol::BrokerRegistrationChangeRecord>(record);
}

// A MetadataDelta as it grows: what it costs to add a batch is what the batch changed.
struct Change {
  std::set<std::string> topics;
  bool brokers = false;
  bool all = false;
};

void merge(Change& into, Change more) {
  into.topics.merge(more.topics);
  into.brokers = into.brokers || more.brokers;
  into.all = into.all || more.all;
}

}  // namespace

struct MetadataLoader::State : std::enable_shared_from_this<State> {
  State(runtime::World& the_world, QuorumNode& the_quorum, MetadataLoaderOptions the_options)
      : world{the_world},
        quorum{the_quorum},
        options{std::move(the_options)},
        follower{the_quorum},
        replayed{std::make_shared<const MetadataImage>()},
        published{replayed},
        work{the_world},
        news{the_world},
        fibers{the_world} {}

  // The end of what was replayed, as a snapshot of it would be named.
  struct Position {
    OffsetAndEpoch id{};
    std::int64_t timestamp_ms = 0;
  };

  runtime::World& world;
  QuorumNode& quorum;
  MetadataLoaderOptions options;
  LogFollower follower;
  Image replayed;  // all that was read, with what an open transaction holds
  Change delta;    // of `replayed` against `ready`
  Image ready;     // the newest without an open transaction, if it is still to be published
  Change ready_delta;
  Image published;
  Position position;
  std::uint64_t bytes_since_snapshot = 0;
  Instant last_snapshot{};
  Instant next_clean{};
  Instant next_scrub = end_of_time;
  bool is_scrubbing = false;
  bool wants_repair = false;
  bool stopped = false;
  bool failed = false;
  runtime::News work;  // for the fiber
  runtime::Condition news;
  runtime::WaitGroup fibers;
  runtime::FiberId watch;

  void run();
  void catch_up();
  void take(LogFollower::LoadedSnapshot snapshot);
  [[nodiscard]] bool take(const CommittedBatch& batch);
  void note_replayed(Image image, Change change);
  void publish();
  [[nodiscard]] bool snapshot_due() const;
  void write_snapshot();
  void clean();
  void schedule_scrub();
  void start_scrub();
  void repair();
  void fail(std::string reason);
  void end();
  [[nodiscard]] bool ended() const { return stopped || failed; }
};

void MetadataLoader::State::run() {
  last_snapshot = world.now();
  next_clean = world.now() + clean_interval;
  schedule_scrub();
  while (!ended()) {
    const std::uint64_t seen = work.count();
    catch_up();
    if (!ended() && snapshot_due()) write_snapshot();
    if (!ended() && world.now() >= next_clean) clean();
    if (!ended() && wants_repair) repair();
    if (!ended() && world.now() >= next_scrub) start_scrub();
    (void)work.wait_for_more(seen, std::min(next_clean, next_scrub));
  }
  news.notify_all();
}

void MetadataLoader::State::schedule_scrub() {
  next_scrub = options.scrub_bytes_per_second == 0 ? end_of_time : runtime::deadline_in(world, options.scrub_interval);
}

void MetadataLoader::State::start_scrub() {
  next_scrub = end_of_time;
  is_scrubbing = true;
  fibers.add();
  world.spawn("metadata-scrubber", [self = shared_from_this(), this] {
    const auto pace = [this](std::uint64_t bytes) {
      world.metrics().counter("squall_broker_scrub_bytes_total").add(bytes);
      if (options.scrub_bytes_per_second == 0) return;
      const Duration pause =
          Duration{std::chrono::seconds{1}} * static_cast<std::int64_t>(bytes) / options.scrub_bytes_per_second;
      (void)news.wait_until(runtime::deadline_in(world, pause), [this] { return ended(); });
    };
    wants_repair = quorum.log().scrub(pace);
    is_scrubbing = false;
    schedule_scrub();
    work.tell();
    fibers.done();
  });
}

// If the snapshot cannot be written, the next scrub tries again.
void MetadataLoader::State::repair() {
  const std::optional<Offset> needed = quorum.log().corrupt_below();
  if (needed && (position.id.offset < *needed || replayed->before_transaction != nullptr)) return;
  wants_repair = false;
  if (!needed) return;
  write_snapshot();
  if (ended()) return;
  const auto cleaned = quorum.log().delete_corrupt_files();
  if (stopped) return;
  if (!cleaned) return fail(cleaned.error());
  if (*cleaned) quorum.tell(**cleaned);
}

void MetadataLoader::State::catch_up() {
  while (!ended()) {
    auto next = follower.next();
    if (stopped) return;
    if (!next) return fail(unsupported_feature(*replayed).value_or(next.error()));
    if (std::holds_alternative<std::monostate>(*next)) return;
    if (auto* snapshot = std::get_if<LogFollower::LoadedSnapshot>(&*next)) {
      take(std::move(*snapshot));
    } else {
      std::uint64_t records = 0;
      for (const CommittedBatch& batch : std::get<std::vector<CommittedBatch>>(*next)) {
        if (!take(batch)) return;
        records += batch.records.size();
      }
      if (records > 0) world.charge(runtime::Cost::metadata_record, records);
    }
    publish();
    if (!ended() && snapshot_due()) write_snapshot();
  }
}

void MetadataLoader::State::take(LogFollower::LoadedSnapshot snapshot) {
  position = {.id = snapshot.id, .timestamp_ms = snapshot.last_timestamp_ms};
  bytes_since_snapshot = 0;
  last_snapshot = world.now();
  world.emit(runtime::EventName::metadata_loaded,
             {{"offset", snapshot.id.offset.value()}, {"epoch", snapshot.id.epoch.value()}});
  note_replayed(std::move(snapshot.image), {.topics = {}, .brokers = true, .all = true});
}

bool MetadataLoader::State::take(const CommittedBatch& batch) {
  ImageBuilder builder{*replayed};
  Change change;
  Offset offset = batch.base;
  for (const protocol::MetadataRecord& record : batch.records) {
    if (!builder.replay(record, offset)) {
      fail("the record at offset " + std::to_string(offset.value()) + " of the metadata log conflicts with earlier records");
      return false;
    }
    change.brokers = change.brokers || touches_brokers(record);
    // An aborted transaction takes back more than its last record names.
    change.all = change.all || std::holds_alternative<protocol::AbortTransactionRecord>(record);
    ++offset;
  }
  for (std::string& topic : builder.touched_topics()) change.topics.insert(std::move(topic));
  world.emit(runtime::EventName::metadata_replayed,
             {{"base", batch.base.value()}, {"end", batch.end.value()}, {"epoch", batch.epoch.value()}, {"crc", batch.crc}});
  position = {.id = {.epoch = batch.epoch, .offset = batch.end}, .timestamp_ms = batch.timestamp_ms};
  bytes_since_snapshot += batch.size_bytes;
  note_replayed(builder.finish(batch.end), std::move(change));
  return true;
}

void MetadataLoader::State::note_replayed(Image image, Change change) {
  replayed = std::move(image);
  merge(delta, std::move(change));
  if (replayed->before_transaction != nullptr) return;
  merge(ready_delta, std::exchange(delta, {}));
  ready = replayed;
}

void MetadataLoader::State::publish() {
  if (ready == nullptr) return;
  const Image image = std::exchange(ready, nullptr);
  SQUALL_ASSERT(image->before_transaction == nullptr, "an open metadata transaction is never published");
  Change change = std::exchange(ready_delta, {});
  MetadataDelta told{.topics = {}, .brokers = change.brokers, .all = change.all};
  while (!change.topics.empty()) told.topics.push_back(std::move(change.topics.extract(change.topics.begin()).value()));
  if (options.on_image) options.on_image(image, told);
  published = image;
  news.notify_all();
}

bool MetadataLoader::State::snapshot_due() const {
  if (bytes_since_snapshot == 0 || replayed->before_transaction != nullptr) return false;
  const bool by_time = options.snapshot_interval > Duration{0} && world.now() - last_snapshot >= options.snapshot_interval;
  return by_time || bytes_since_snapshot >= options.snapshot_bytes;
}

void MetadataLoader::State::write_snapshot() {
  const Image image = replayed;
  const auto newest = quorum.core().log().latest_snapshot();
  bytes_since_snapshot = 0;
  last_snapshot = world.now();
  const bool rewrites = newest && newest->id == position.id && quorum.log().is_corrupt(position.id);
  if (newest && newest->id.offset >= position.id.offset && !rewrites) {
    reached<"metadata: a snapshot is due that would tell nothing new">();
    return;
  }
  const VoterHistory& history = quorum.core().voter_history();
  SnapshotHead head{
      .voters = {}, .kraft_version = history.versions.at(position.id.offset).value, .last_timestamp_ms = position.timestamp_ms};
  if (head.kraft_version >= dynamic_voters_version) head.voters = *history.sets.at(position.id.offset).value;
  const auto created = quorum.log().create_snapshot(
      position.id, head, [&image](const MetadataLog::RecordVisitor& visit) { visit_records(*image, visit); },
      MetadataVersion::of(*image).level);
  if (stopped) return;
  if (!created) return fail(created.error());
  // Without room there is none this time: what it would have freed stays where it is.
  if (*created && !rewrites) quorum.tell(SnapshotCreated{**created});
  clean();
}

void MetadataLoader::State::clean() {
  next_clean = world.now() + clean_interval;
  const auto cleaned = quorum.log().clean(options.retention);
  if (stopped) return;
  if (!cleaned) return fail(cleaned.error());
  if (*cleaned) quorum.tell(**cleaned);
}

void MetadataLoader::State::fail(std::string reason) {
  if (failed) return;
  failed = true;
  news.notify_all();
  work.tell();
  if (options.on_failure) options.on_failure(std::move(reason));
}

void MetadataLoader::State::end() {
  if (stopped) return;
  stopped = true;
  world.cancel(watch);
  news.notify_all();
  work.tell();
}

MetadataLoader::MetadataLoader(runtime::World& world, QuorumNode& quorum, MetadataLoaderOptions options)
    : state_{std::make_shared<State>(world, quorum, std::move(options))} {}

MetadataLoader::~MetadataLoader() { state_->end(); }

void MetadataLoader::start() {
  const auto state = state_;
  state->quorum.log().on_suspicion([weak = std::weak_ptr{state}] {
    const auto loader = weak.lock();
    if (loader == nullptr || loader->is_scrubbing || loader->wants_repair) return;
    loader->next_scrub = loader->world.now();
    loader->work.tell();
  });
  state->fibers.add();
  state->world.spawn("metadata-loader", [state] {
    state->run();
    state->fibers.done();
  });
  // A fiber of its own, so that a stop never cuts the other one off in the middle of an image.
  state->watch = state->world.spawn("metadata-watch", [state] {
    while (!state->ended()) {
      const std::uint64_t seen = state->quorum.changes(QuorumNode::Change::committed);
      state->work.tell();
      (void)state->quorum.wait_for(QuorumNode::Change::committed, seen);
    }
  });
}

void MetadataLoader::stop() {
  const auto state = state_;
  state->end();
  state->fibers.wait();
}

const std::shared_ptr<const MetadataImage>& MetadataLoader::image() const { return state_->published; }

bool MetadataLoader::wait_until_published(Offset offset, Instant deadline) {
  const auto state = state_;
  (void)state->news.wait_until(deadline, [&] { return state->published->end_offset >= offset || state->ended(); });
  return state->published->end_offset >= offset;
}

bool MetadataLoader::wait_until_current(Instant asked, Instant deadline) {
  // An answer without news changes nothing that the quorum would tell of.
  constexpr Duration look_again = std::chrono::milliseconds{20};
  const auto state = state_;
  for (;;) {
    const std::uint64_t seen = state->quorum.changes(QuorumNode::Change::any);
    const Instant now = state->world.now();
    const Quorum& core = state->quorum.core();
    if (core.committed_as_of(now) >= asked) return wait_until_published(core.high_watermark(), deadline);
    if (state->ended() || now >= deadline) return false;
    (void)state->quorum.wait_for(QuorumNode::Change::any, seen, std::min(deadline, now + look_again));
  }
}

std::int64_t MetadataLoader::lag() const {
  const Offset known = state_->quorum.core().high_watermark();
  return std::max<std::int64_t>(0, known - state_->published->end_offset);
}

}  // namespace squall::raft
