#include "sim/programs/virtual/isolation/shown_user.h"

#include <fmt/format.h>
#include <unistd.h>

#include <charconv>
#include <optional>
#include <sstream>
#include <vector>

#include "sim/programs/virtual/tracee.h"

namespace squall::supervisor {
namespace {

std::optional<id_t> account_number(const std::string& text) {
  id_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc{} && end == text.data() + text.size() ? std::optional{number} : std::nullopt;
}

// The fields of the line of /etc/passwd or /etc/group with this name or number. Empty if there is none.
std::vector<std::string> account_fields(const FoundFile& file, const std::string& wanted) {
  constexpr std::size_t field_count = 7;
  std::istringstream lines{file.type == S_IFREG ? read_whole_file(file.real) : ""};
  for (std::string line; std::getline(lines, line);) {
    std::vector<std::string> fields(field_count);
    std::istringstream parts{line};
    for (std::string& field : fields) std::getline(parts, field, ':');
    if (account_number(fields[2]) && (fields[0] == wanted || fields[2] == wanted)) return fields;
  }
  return {};
}

}  // namespace

void show_owner(const std::optional<ShownUser>& user, uid_t& owner, gid_t& group) {
  if (user && owner == geteuid()) owner = user->id;
  if (user && group == getegid()) group = user->group;
}

std::expected<ImageUser, std::string> find_image_user(PrivateFiles& files, std::size_t layer, const std::string& name) {
  const std::size_t colon = name.find(':');
  const std::string user = name.empty() || colon == 0 || name.substr(0, colon) == "root" ? "0" : name.substr(0, colon);
  const std::string group = colon == std::string::npos ? "" : name.substr(colon + 1);
  const std::vector<std::string> of_user = account_fields(*files.find({.layer = layer}, "/etc/passwd", true), user);
  const std::vector<std::string> of_group = account_fields(*files.find({.layer = layer}, "/etc/group", true), group);
  const std::optional<id_t> id = account_number(of_user.empty() ? user : of_user[2]);
  const std::optional<id_t> group_id =
      account_number(!group.empty() ? (of_group.empty() ? group : of_group[2]) : (of_user.empty() ? "0" : of_user[3]));
  if (!id || !group_id)
    return std::unexpected(
        fmt::format("the image has no user or group {}; set `user` to one that it has, or to a number", name));
  return ImageUser{{*id, *group_id, *id == 0}, of_user.empty() || of_user[5].empty() ? "/" : of_user[5]};
}

}  // namespace squall::supervisor
