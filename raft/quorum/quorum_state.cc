#include "raft/quorum/quorum_state.h"

#include <fmt/format.h>

#include <limits>
#include <optional>
#include <set>

#include "core/base/assert.h"
#include "core/base/bytes.h"
#include "core/base/crc32c.h"
#include "core/base/json.h"

namespace squall::raft {
namespace {

constexpr const char* not_quorum_state = "not a valid quorum-state JSON object";
constexpr std::string_view squall_mark_key = "squall";

// Every version of the file is an object of integers, strings, null, and arrays of such objects.
std::expected<void, std::string> check_shape(JsonView object) {
  if (!object.is_object()) return std::unexpected{not_quorum_state};
  std::set<std::string_view> keys;
  for (const auto& [key, value] : object.members()) {
    if (value.is_object() || value.boolean().has_value()) return std::unexpected{not_quorum_state};
    if (!keys.insert(key).second) return std::unexpected{fmt::format("duplicate key '{}'", key)};
    for (const JsonView element : value.elements()) {
      if (auto checked = check_shape(element); !checked) return checked;
    }
  }
  return {};
}

std::expected<std::int32_t, std::string> number(JsonView object, std::string_view key, std::int64_t min) {
  if (!object[key].exists()) return std::unexpected{fmt::format("'{}' is missing", key)};
  const auto value = object[key].integer();
  if (!value) return std::unexpected{fmt::format("'{}' is not a whole number", key)};
  if (*value < min || *value > std::numeric_limits<std::int32_t>::max()) {
    return std::unexpected{fmt::format("'{}' is {}, which is out of range", key, *value)};
  }
  return static_cast<std::int32_t>(*value);
}

std::expected<void, std::string> read_voters(JsonView object, QuorumStateFile& file) {
  const JsonView voters = object["currentVoters"];
  if (!voters.is_null() && !voters.is_array()) return std::unexpected{"'currentVoters' is not an array"};
  for (const JsonView voter : voters.elements()) {
    const auto id = number(voter, "voterId", 0);
    if (!id) return std::unexpected{id.error()};
    file.voters.emplace_back(*id);
  }
  return {};
}

std::expected<void, std::string> read_directory(JsonView object, QuorumStateFile& file) {
  const JsonView id = object["votedDirectoryId"];
  if (!id.exists()) return std::unexpected{"'votedDirectoryId' is missing"};
  const auto directory = id.string() ? Uuid::parse(*id.string()) : std::nullopt;
  if (!directory) return std::unexpected{"'votedDirectoryId' is not a directory id"};
  // Kafka writes an id also where there is no vote.
  if (file.election.voted.id != no_node) file.election.voted.directory = *directory;
  return {};
}

// It covers the values and not the text, so that it survives reformatting.
std::int64_t election_checksum(const ElectionState& election) {
  return crc32c(as_bytes(
      fmt::format("{} {} {} {}", election.epoch, election.leader, election.voted.id, election.voted.directory.to_string())));
}

}  // namespace

std::string encode_quorum_state(const ElectionState& election, std::int16_t kraft_version, const VoterSet& voters) {
  if (kraft_version >= dynamic_voters_version) {
    return Json::object({{"leaderId", election.leader},
                         {"leaderEpoch", election.epoch},
                         {"votedId", election.voted.id},
                         {"votedDirectoryId", election.voted.directory.to_string()},
                         {"data_version", 1}})
        .dump();
  }
  const auto voter_json = [](const Voter& voter) { return Json::object({{"voterId", voter.key.id}}); };
  return Json::object({{"clusterId", ""},
                       {"leaderId", election.leader},
                       {"leaderEpoch", election.epoch},
                       {"votedId", election.voted.id},
                       {"appliedOffset", 0},
                       {"currentVoters", Json::array(voters.voters(), voter_json)},
                       {"data_version", 0}})
      .dump();
}

std::string mark_quorum_state(std::string text) {
  const auto file = parse_quorum_state(text);
  SQUALL_ASSERT(file.has_value(), "only a valid quorum-state is marked");
  text.insert(text.rfind('}'), fmt::format(R"(,"{}":{})", squall_mark_key, election_checksum(file->election)));
  return text;
}

std::expected<QuorumStateFile, std::string> parse_quorum_state(std::string_view text) {
  const auto object = Json::parse(text, {.depth_max = 3, .integers_only = true, .replace_invalid_utf8 = true});
  if (!object) return std::unexpected{not_quorum_state};
  if (auto checked = check_shape(*object); !checked) return std::unexpected{checked.error()};
  const auto version = number(*object, "data_version", 0);
  if (!version) return std::unexpected{version.error()};
  if (*version > 1) return std::unexpected{fmt::format("data_version {} is not supported; expected 0 or 1", *version)};
  const auto leader = number(*object, "leaderId", -1);
  if (!leader) return std::unexpected{leader.error()};
  const auto epoch = number(*object, "leaderEpoch", 0);
  if (!epoch) return std::unexpected{epoch.error()};
  const auto voted = number(*object, "votedId", -1);
  if (!voted) return std::unexpected{voted.error()};
  QuorumStateFile file{.election = {.epoch = LeaderEpoch{*epoch}, .leader = NodeId{*leader}, .voted = {NodeId{*voted}, {}}},
                       .data_version = static_cast<std::int16_t>(*version)};
  file.is_marked = JsonView{*object}[squall_mark_key].exists();
  const auto rest = file.data_version == 0 ? read_voters(*object, file) : read_directory(*object, file);
  if (!rest) return std::unexpected{rest.error()};
  const auto mark = JsonView{*object}[squall_mark_key].integer();
  constexpr std::int64_t without_checksum = 1;  // of earlier releases
  if (file.is_marked && mark != without_checksum && mark != election_checksum(file.election)) {
    return std::unexpected{"its checksum does not match"};
  }
  return file;
}

}  // namespace squall::raft
