// The production coordinator with an in-memory log. It takes the model's requests, and responds in the model's text.
#pragma once

#include "broker/groups/core/group_coordinator.h"
#include "sim/components/framework/component.h"
#include "sim/components/groups/group_model.h"

namespace squall::components::groups_search {

class Server final : public broker::GroupTopics, public broker::TopicFilter {
 public:
  // Only the settings, the topics and the clock of `world` are used.
  Server(ComponentRun& run, const Model& world) : run_{run}, world_{world} {}

  void load();
  void send(const Request& request);
  void tick();
  void resume() { core_->resume(moment()); }
  void topics_changed(const Names& deleted);
  // These two take a share of the log, and return the number of removed records.
  std::size_t compact(std::int64_t percent, bool drops_tombstones);
  std::size_t truncate(std::int64_t percent);

  [[nodiscard]] Micros next_deadline() const;
  [[nodiscard]] Choices choices(const std::string& group);
  [[nodiscard]] std::string describe(const std::string& group);
  [[nodiscard]] Names list() const;
  // Compares the state that clients see only later, if at all: timers, previous epochs, revocations and commit times.
  void compare_internals(const std::string& id, const Group& model);

  [[nodiscard]] std::optional<Topic> find(std::string_view name) const override;
  [[nodiscard]] std::optional<std::string> name_of(Uuid id) const override;
  [[nodiscard]] std::expected<Names, std::string> matching(const std::string& regex) const override;
  [[nodiscard]] std::optional<Duration> group_setting(std::string_view group, std::string_view key) const override;
  [[nodiscard]] bool passes(std::string_view topic) const override { return topic != world_.denied_topic; }
  [[nodiscard]] std::uint64_t version() const override { return world_.acl_version; }

  Responses responses;  // here `needs_commit` says that the response did wait

 private:
  struct Entry {
    broker::GroupRecord record;
    enum class Kind { plain, open, committed, aborted, marker } kind = Kind::plain;
    ProducerId producer = no_producer;
    std::uint64_t batch = 0;
  };

  [[nodiscard]] broker::GroupMoment moment() const;
  // Replace the member ids that the server generates with short names, and back.
  std::string name(const std::string& id);
  [[nodiscard]] std::string id_of(const std::string& member) const;
  broker::GroupEffects step_member(const broker::GroupCall& call, const Request& request);
  broker::GroupEffects step(const broker::GroupCall& call, const Request& request);
  Response translate(const broker::GroupAnswer& answer);
  void append(const broker::GroupRecord& record, const std::optional<broker::RecordTransaction>& transaction);
  void apply(const broker::GroupEffects& effects);

  ComponentRun& run_;
  const Model& world_;
  std::optional<broker::GroupCoordinator> core_;
  std::vector<Entry> log_;
  std::uint64_t loads_ = 0, batches_ = 0;
  std::map<std::string, std::string> names_, ids_;
  std::string next_name_;
  broker::GroupPosition position_ = 0;
  // A subject is a group's membership or its offsets.
  std::map<std::string, broker::GroupPosition> last_write_;
  std::map<std::uint64_t, Names> subjects_;  // of requests in flight
  std::map<ProducerId, Names> transaction_subjects_;
};

}  // namespace squall::components::groups_search
