// The operator's requests that no step sends: descriptions, changes of settings, mistakes and the deletion of a link.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "core/base/reached.h"
#include "raft/metadata/links.h"
#include "sim/features/link/destination_audit.h"
#include "sim/features/link/link_steps.h"

namespace squall::scenarios {
namespace {

class LinkAdminAudit {
 public:
  LinkAdminAudit(LinkRunState& link, runtime::World& world, client::Admin& admin, Instant deadline)
      : link_{link}, world_{world}, links_{admin}, deadline_{deadline} {}

  void run(const raft::MetadataImage& image) {
    const auto described = links_.describe(name_, deadline_);
    if (!described) return;
    bool has_read_only = false;
    const std::vector<std::string> topics = raft::mirror_topics(image, name_);
    for (const std::string& topic : topics) {
      const auto row = std::ranges::find(described->mirrors, topic, &client::MirrorDescription::topic);
      const bool is_writable = protocol::is_writable(raft::find_mirror(image, topic)->state);
      has_read_only = has_read_only || !is_writable;
      expect(row != described->mirrors.end() && row->state && protocol::is_writable(*row->state) == is_writable &&
                 std::cmp_equal(row->partitions, image.find(topic)->partitions.size()),
             "describes the mirror of " + topic + " wrongly");
    }
    for (const auto& [key, value] : described->settings) {
      if (key == "sasl.jaas.config" || key == "ssl.keystore.key") expect(!value, "discloses " + key);
    }
    send_mistakes();
    change_setting("false");
    change_setting(std::nullopt);
    if (!topics.empty()) add_second_link(topics.front());
    if (expect_outcome(links_.remove(name_, deadline_), !has_read_only, "the deletion of the link"))
      reached<"regression: the link is deleted">();
  }

 private:
  void expect(bool holds, const std::string& problem) const {
    link_.checks.catches_up.expect(holds, "administration", {}, "the destination {}", problem);
  }

  bool expect_outcome(const client::LinkResult<void>& result, bool is_valid, std::string_view request) const {
    if (!result && is_transient(result.error())) return false;
    expect(result.has_value() == is_valid,
           result ? fmt::format("accepts {}", request) : fmt::format("rejects {}: {}", request, result.error().message));
    return result.has_value();
  }

  void send_mistakes() {
    const auto mistakes = std::to_array<client::LinkSettings::value_type>({
        {"sync.interval", "100"},
        {"sync.interval", std::nullopt},
        {"num.fetchers", "0"},
        {"topics.pattern", "("},
        {"bootstrap.servers", std::nullopt},
        {"topic.config.min.insync.replicas", "many"},
    });
    for (const auto& change : mistakes)
      expect_outcome(links_.alter(name_, {change}, deadline_), false, "an invalid change of " + change.first);
    client::LinkSettings other = scenario_link_settings(link_.source);
    other["topics"] = "misspelt";
    expect_outcome(links_.create(name_, other, deadline_), false, "a second link of the same name");
    expect_outcome(links_.create("not a name", other, deadline_), false, "an invalid link name");
    expect_outcome(links_.pause(name_, std::array{std::string{"misspelt"}}, deadline_), false, "a pause of an unknown mirror");
    expect_outcome(links_.resume("misspelt", {}, deadline_), false, "a request for an unknown link");
  }

  void change_setting(const std::optional<std::string>& value) {
    const std::string key = "follow.log.start";
    if (!expect_outcome(links_.alter(name_, {{key, value}}, deadline_), true, "a change of " + key)) return;
    if (auto described = links_.describe(name_, deadline_))
      expect(described->settings[key] == value, "describes an old " + key);
  }

  // A link must not take over a topic that the destination already has.
  void add_second_link(const std::string& topic) {
    client::LinkSettings settings = scenario_link_settings(link_.source);
    settings["topics"] = topic + ",misspelt";
    settings["groups"] = "misspelt";
    if (!expect_outcome(links_.create("second", settings, deadline_), true, "a second link")) return;
    if (const auto second = links_.wait_until_connected("second", world_.now() + std::chrono::seconds{2})) {
      for (const client::MirrorDescription& row : second->mirrors) expect(!row.state, "lets a second link mirror " + row.topic);
    }
    if (const auto names = links_.list(deadline_))
      expect(std::ranges::count(*names, name_) == 1, "does not list the link once");
    expect_outcome(links_.remove("second", deadline_), true, "the deletion of a link without mirrors");
  }

  LinkRunState& link_;
  runtime::World& world_;
  client::LinkAdmin links_;
  Instant deadline_;
  std::string name_{scenario_link_name};
};

}  // namespace

void audit_link_administration(LinkRunState& link, runtime::World& world, Instant deadline) {
  client::Admin admin{world, link.destination.cluster_options("operator", link_request_timeout)};
  if (const auto image = link.mirrors.image()) LinkAdminAudit{link, world, admin, deadline}.run(*image);
  admin.close();
}

}  // namespace squall::scenarios
