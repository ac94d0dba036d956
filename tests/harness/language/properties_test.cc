#include "sim/scenario/language/properties.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/scenario/overrides/override.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;
using testing::Pair;
using testing::StartsWith;

auto load_text(const std::string& scenario, const std::string& properties) {
  return parse_with_properties(scenario, "s.toml", "s",
                               [&](const std::string& name) { return PropertiesFile{name, properties}; });
}

auto load_properties(const std::string& properties, const std::string& more = "") {
  return load_text("title='t'\n[cluster]\nproperties='p'\n" + more, properties);
}

std::string properties_error(const std::string& properties, const std::string& more = "") {
  const auto loaded = load_properties(properties, more);
  return loaded ? "accepted" : loaded.error().to_string();
}

TEST(Properties, JavaSpellingsGiveTheSameScenario) {
  const std::string digest = load_properties("log.retention.ms=12").value().scenario.digest;
  for (const char* text :
       {"\xEF\xBB\xBFlog.retention.ms : 12 \r\n", "# caf\xE9\rlog.retention.ms 12\r", "=====\nlog.retention.ms\\\n =1\\\n  2",
        "log.retention.ms=x\n! c\nlog.retention.ms=\\u00312\nnode.id=7"}) {
    EXPECT_EQ(load_properties(text).value().scenario.digest, digest) << text;
  }
  EXPECT_NE(load_properties("log.retention.ms=13").value().scenario.digest, digest);
}

TEST(Properties, ProductionKeysAreLeftOutAndSecretsStayInTheFile) {
  const auto loaded = load_properties(R"(broker.id=-1
listeners=SSL://hunter2:9093
authorizer.class.name=hunter2
ssl.key.password=hunter2
listener.name.INTERNAL.plain.sasl.jaas.config=Module required \
  password="hunter2";
hunter2base64==
hunter2.stray.line
vendor.license=hunter2
replica.selector.class=hunter2
background.threads=8
min.insync.replicas=${env:hunter2}
unclean.leader.election.enable=TRUE
)")
                          .value();
  EXPECT_THAT(make_plan(loaded.scenario, 1).config, ElementsAre(Pair("unclean.leader.election.enable", "true")));
  EXPECT_THAT(loaded.scenario.text + loaded.note, Not(HasSubstr("hunter2")));
  EXPECT_THAT(loaded.note,
              AllOf(HasSubstr("broker.id, listeners (node placement)"), HasSubstr("jaas.config, ssl.key.password (security)"),
                    HasSubstr("line 7, vendor.license (misspelt or not modelled)"),
                    HasSubstr("background.threads, replica.selector.class (not modelled)"),
                    HasSubstr("min.insync.replicas (unresolved")));
  EXPECT_THAT(properties_error("log.retention.ms=1\\\nssl.key.password=hunter2"),
              AllOf(StartsWith("p:1:"), Not(HasSubstr("hunter2"))));
}

TEST(Properties, ScenarioAndOverridesWinInAnyUnit) {
  const auto loaded = load_properties("log.retention.ms=bad\nlog.roll.ms=5", "config={'log.retention.hours'=2}").value();
  EXPECT_THAT(make_plan(loaded.scenario, 1).config, ElementsAre(Pair("log.retention.hours", "2"), Pair("log.roll.ms", "5")));
  const Override roll{"log.roll.hours", "3"};
  EXPECT_THAT(make_plan(with_overrides(loaded.scenario, {&roll, 1}).value(), 1).config,
              ElementsAre(Pair("log.retention.hours", "2"), Pair("log.roll.hours", "3")));
}

TEST(Properties, TextIsSelfContainedInEveryTomlLayout) {
  for (const char* text :
       {"\xEF\xBB\xBF"
        "cluster = { properties = 'é€', disks = 2 }\r\ntitle='t'",
        "title='é'\r\n\tcluster.properties=\"p\"", "title='t'\n[cluster]\n'properties'='''p''' # c\n[cluster.config]\n"}) {
    const auto loaded = load_text(text, "log.roll.ms=5");
    ASSERT_TRUE(loaded) << loaded.error().to_string();
    const Scenario again = parse_scenario(loaded->scenario.text, "bundle", "s").value();
    EXPECT_THAT(make_plan(again, 1).config, ElementsAre(Pair("log.roll.ms", "5")));
    EXPECT_FALSE(parse_scenario(text, "bundle", "s"));
  }
}

TEST(Properties, ErrorsNameTheRightFileAndLine) {
  EXPECT_THAT(properties_error("# c\r\n\r\nlog.roll.ms=5 # c"),
              AllOf(StartsWith("p:3:1: log.roll.ms:"), HasSubstr("own line")));
  EXPECT_THAT(properties_error("\nreplica.lag.time.max.ms=10"),
              StartsWith("p:2:1: replica.fetch.wait.max.ms: must be at most"));
  EXPECT_THAT(properties_error("log.roll.ms=5\nlog.retention.ms=5", "disks=0"), StartsWith("s.toml:4:7: cluster.disks"));
  EXPECT_THAT(properties_error("compression.type='lz4'"), HasSubstr("remove the quotes"));
  EXPECT_THAT(properties_error("tickTime=2000"), HasSubstr("is it a server.properties?"));
}

}  // namespace
}  // namespace squall::scenarios
