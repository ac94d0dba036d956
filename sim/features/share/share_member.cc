#include "sim/features/share/share_member.h"

#include <algorithm>

#include "sim/engine/cluster_run.h"
#include "sim/features/groups/member_misbehaviour.h"
#include "sim/features/records/history/history_checks.h"
#include "sim/features/share/keys/share_keys.h"
#include "sim/features/share/share_admin.h"
#include "sim/features/share/share_consumer.h"
#include "sim/verdict/impact/meter.h"

namespace squall::scenarios::share {
namespace {

constexpr Duration share_poll_time = std::chrono::milliseconds{500};

class ShareMember {
 public:
  ShareMember(const FeatureSetup& setup, ShareGroup& group, ClientNode& node, runtime::World& world)
      : setup_{setup}, group_{group}, node_{node}, world_{world}, random_{world.fork_random("workload")} {}
  ~ShareMember() {
    meter_.client = nullptr;
    group_.lock_ends().erase(node_.name);
  }
  ShareMember(const ShareMember&) = delete;
  ShareMember(ShareMember&&) = delete;
  ShareMember& operator=(const ShareMember&) = delete;
  ShareMember& operator=(ShareMember&&) = delete;

  void run() {
    while (!cluster_.stopping && cluster_.now() < cluster_.begun + plan_.start)
      world_.sleep_until(world_.now() + share_poll_time);
    runtime::Task<void> watch;
    if (node_.number == 0) watch = runtime::start_task(world_, "share-offsets", [this] { watch_start_offsets(); });
    while (goes_on()) {
      stay();
      const Instant back = world_.now() + member_.away.draw_duration(random_);
      while (goes_on() && !cluster_.healed && world_.now() < back)
        world_.sleep_until(std::min(back, world_.now() + share_poll_time));
    }
  }

 private:
  [[nodiscard]] bool goes_on() const {
    return !cluster_.stopping && !(plan_.stop && cluster_.now() >= cluster_.begun + *plan_.stop);
  }
  [[nodiscard]] PartitionId id_of(const client::TopicPartition& partition) const {
    return model_.history.partition_id(partition.topic, partition.partition.value());
  }

  // As a lag monitor does, on connections of its own.
  void watch_start_offsets() {
    ShareAdmin admin{cluster_, group_, world_, cluster_.cluster_options(node_.name, plan_.request_timeout, &node_)};
    while (true) {
      world_.sleep_until(world_.now() + std::chrono::seconds{1});
      (void)admin.read_start_offsets(world_.now() + plan_.request_timeout);
    }
  }

  void stay() {
    const auto identify = [this](const client::TopicPartition& partition, ByteView value, ObservedRecord& record) {
      setup_.records.identify(id_of(partition), value, record);
    };
    const auto on_error = [this](const client::Error& error) {
      ++model_.tally.client_errors;
      setup_.impact.error("consumer", error);
    };
    meter_.client = &consumer_.emplace(
        cluster_, group_, node_, world_,
        ShareConsumer::Callbacks{identify, on_error, [this] { return misbehaviour_.happens(member_.lose_response); }});
    const Duration length = member_.stay.draw_duration(random_);
    const Instant until = length.count() > 0 ? world_.now() + length : end_of_time;
    bool is_alive = true;
    while (is_alive && goes_on() && (cluster_.healed || world_.now() < until)) {
      const std::vector<Delivery> polled = consumer_->poll(world_.now() + share_poll_time);
      meter_.busy = true;
      is_alive = polled.empty() || work(polled);
      meter_.busy = false;
      group_.lock_ends().erase(node_.name);
      if (is_alive && !member_.auto_commit) consumer_->commit(world_.now() + plan_.request_timeout);
    }
    if (is_alive) consumer_->close(world_.now() + plan_.request_timeout);
    meter_.client = nullptr;
    consumer_.reset();
  }

  // False: the process has crashed with these records.
  [[nodiscard]] bool work(const std::vector<Delivery>& polled) {
    Duration takes{};
    const bool takes_time = !cluster_.healed && cluster_.now() - cluster_.begun >= member_.work_start;
    for (const Delivery& delivery : polled) {
      observe(delivery);
      for (const ObservedRecord& record : delivery.records) {
        if (is_poison(delivery.partition, record.offset)) return false;
        if (takes_time) takes += member_.work_on(delivery.partition.partition).draw_duration(random_);
      }
    }
    if (world_.now() >= std::exchange(next_crash_, std::max(next_crash_, world_.now()))) {
      next_crash_ += std::chrono::seconds{1};
      if (misbehaviour_.happens(member_.abandon)) return crash("abandon", "crashes while it holds records");
    }
    const Duration renewal = polled.front().lock_duration / 2;
    Instant next_renewal = spec_.renew == Value::word("true") ? world_.now() + renewal : end_of_time;
    for (const Instant done = world_.now() + takes; !cluster_.healed && !cluster_.stopping && world_.now() < done;) {
      group_.lock_ends()[node_.name] = polled.front().acquisition.hold->lock_end;
      world_.sleep_until(std::min({done, next_renewal, world_.now() + share_poll_time}));
      if (world_.now() < next_renewal) continue;
      next_renewal = world_.now() + renewal;
      for (const Delivery& delivery : polled)
        consumer_->acknowledge(delivery, std::vector(offsets_in(delivery), Verdict::renew));
      consumer_->commit(std::min(done, next_renewal));
    }
    for (const Delivery& delivery : polled) finish(delivery);
    return true;
  }

  [[nodiscard]] static std::size_t offsets_in(const Delivery& delivery) {
    return static_cast<std::size_t>(delivery.acquisition.last + 1 - delivery.acquisition.first);
  }

  void observe(const Delivery& delivery) {
    if (delivery.records.empty()) return;
    const std::int64_t of_workloads =
        setup_.impact.read(&setup_.impact.consumer(plan_), delivery.partition, id_of(delivery.partition), delivery.records);
    meter_.records += of_workloads;
    model_.tally.records_read += delivery.records.size();
  }

  [[nodiscard]] bool crash(const std::string& key, const std::string& what) {
    cluster_.record_client_fault(node_, key, what, true);
    return false;
  }

  [[nodiscard]] bool is_poison(const client::TopicPartition& partition, std::int64_t offset) {
    if (member_.poison == 0 || cluster_.healed) return false;
    Random fate{cluster_.seed ^ (static_cast<std::uint64_t>(id_of(partition)) << 48U) ^ static_cast<std::uint64_t>(offset)};
    return fate.chance(static_cast<std::uint64_t>(member_.poison), probability_certain) &&
           !crash("poison", fmt::format("crashes on the poison record at offset {} of {}", offset, partition.to_string()));
  }

  // A corrupt batch is released, so that it is delivered again after its repair.
  void finish(const Delivery& delivery) {
    const auto happens = [&](const Value& probability) {
      return !cluster_.healed && probability.least() > 0 &&
             random_.chance(static_cast<std::uint64_t>(probability.least()), probability_certain);
    };
    std::vector verdicts(offsets_in(delivery), delivery.is_corrupt ? Verdict::release : Verdict::gap);
    for (const ObservedRecord& record : delivery.records) {
      verdicts.at(static_cast<std::size_t>(record.offset - delivery.acquisition.first)) =
          happens(spec_.release)  ? Verdict::release
          : happens(spec_.reject) ? Verdict::reject
                                  : Verdict::accept;
    }
    ShareHistory& history = group_.history(delivery.partition);
    for (std::int64_t offset = delivery.acquisition.first; const Verdict verdict : verdicts)
      history.processed(offset++, verdict);
    group_.report_progress(delivery.partition);
    consumer_->acknowledge(delivery, std::move(verdicts));
  }

  FeatureSetup setup_;
  Cluster& cluster_ = setup_.run.cluster;
  ClusterModel& model_ = setup_.run.model;
  ShareGroup& group_;
  ClientNode& node_;
  runtime::World& world_;
  const WorkloadPlan& plan_ = cluster_.plan.workloads[node_.workload];
  GroupPlan member_ = plan_.other_group.value_or(GroupPlan{});
  const ShareSpec& spec_ = plan_.parts.get<ShareSpec>();
  ConsumerMeter::Member& meter_ = setup_.impact.consumer(plan_).member(node_.name);
  Random random_;
  MemberMisbehaviour misbehaviour_{cluster_, node_, world_};
  Instant next_crash_{};
  std::optional<ShareConsumer> consumer_;
};

}  // namespace

void run_share_member(const FeatureSetup& setup, ShareGroup& group, ClientNode& node, runtime::World& world) {
  ShareMember{setup, group, node, world}.run();
}

}  // namespace squall::scenarios::share
