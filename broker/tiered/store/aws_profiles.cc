#include "broker/tiered/store/aws_profiles.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "broker/tiered/store/role_settings.h"
#include "core/base/config_text.h"
#include "core/base/quote.h"

namespace squall::broker {
namespace {

std::string aws_section_value(const AwsSections& sections, std::string_view section, std::string_view key) {
  const auto values = sections.find(section);
  if (values == sections.end()) return {};
  const auto found = values->second.find(key);
  return found == values->second.end() ? "" : found->second;
}

// Returns false if this machine does not have that source.
bool use_credential_source(S3Settings& s3, std::string_view source, StoreSettingsSource::Values environment) {
  if (source == "Environment") {
    s3.credentials = {environment["AWS_ACCESS_KEY_ID"], environment["AWS_SECRET_ACCESS_KEY"], environment["AWS_SESSION_TOKEN"]};
    return !s3.credentials.access_key_id.empty() && !s3.credentials.secret_access_key.empty();
  }
  const bool is_instance = source == "Ec2InstanceMetadata";
  if (!is_instance && source != "EcsContainer") return false;
  environment.erase("AWS_WEB_IDENTITY_TOKEN_FILE");
  if (is_instance) std::erase_if(environment, [](const auto& entry) { return entry.first.starts_with("AWS_CONTAINER_"); });
  s3.role = select_aws_role(environment, s3.region);
  return s3.role.source == (is_instance ? AwsRoleSource::instance : AwsRoleSource::container);
}

}  // namespace

AwsSections parse_aws_sections(std::string_view text) {
  AwsSections sections;
  StoreSettingsSource::Values* section = nullptr;
  std::size_t parent_indent = std::string_view::npos;  // of the last key, if it has no value
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::size_t indent = text.find_first_not_of(" \t");
    const std::string_view line = config_text::trim(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.starts_with('[')) {
      section = line.contains(']') ? &sections[std::string{config_text::trim(line.substr(1, line.find(']') - 1))}] : nullptr;
      parent_indent = std::string_view::npos;
      continue;
    }
    const std::size_t equals = line.find('=');
    if (section == nullptr || equals == std::string_view::npos || indent > parent_indent) continue;
    if (line.starts_with('#') || line.starts_with(';')) continue;
    std::string name{config_text::trim(line.substr(0, equals))};
    for (char& letter : name) letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    std::string_view value = line.substr(equals + 1);
    for (const char* comment : {" #", " ;", "\t#", "\t;"})
      value = value.substr(0, value.find(comment, value.find_first_not_of(" \t")));
    value = config_text::trim(value);
    parent_indent = value.empty() ? indent : std::string_view::npos;
    (*section)[name] = value;
  }
  return sections;
}

AwsProfiles::AwsProfiles(const StoreSettingsSource& source, std::string config_file, std::string credentials_file)
    : config_file_{std::move(config_file)}, credentials_file_{std::move(credentials_file)} {
  if (!source.read_file) return;
  if (!config_file_.empty()) config_ = parse_aws_sections(source.read_file(config_file_).value_or(""));
  if (!credentials_file_.empty()) credentials_ = parse_aws_sections(source.read_file(credentials_file_).value_or(""));
}

std::string AwsProfiles::config_section(std::string_view profile) const {
  constexpr std::string_view prefix = "profile ";
  for (const auto& [name, values] : config_) {
    if (name.starts_with(prefix) && config_text::trim(std::string_view{name}.substr(prefix.size())) == profile) return name;
  }
  return fmt::format("{}{}", profile == "default" ? "" : prefix, profile);
}

std::string AwsProfiles::value(std::string_view profile, std::string_view key) const {
  const std::string shared = aws_section_value(credentials_, profile, key);
  return shared.empty() ? aws_section_value(config_, config_section(profile), key) : shared;
}

bool AwsProfiles::has_shared_key(std::string_view profile) const {
  return !aws_section_value(credentials_, profile, "aws_access_key_id").empty();
}

std::string_view AwsProfiles::identity_key(std::string_view profile) const {
  for (const std::string_view key : {"role_arn", "sso_session", "sso_start_url"}) {
    if (!value(profile, key).empty()) return key;
  }
  for (const std::string_view key : {"credential_process", "aws_access_key_id"}) {
    if (!has_shared_key(profile) && !value(profile, key).empty()) return key;
  }
  return {};
}

std::expected<S3Settings, std::string> AwsProfiles::with_identity(S3Settings s3,
                                                                  StoreSettingsSource::Values environment) const {
  std::string name = s3.profile;
  const auto failure = [&](std::string_view why) { return std::unexpected(fmt::format("profile '{}' {}", quote(name), why)); };
  s3.role = {};
  s3.credentials_file.clear();
  for (std::set<std::string> visited;; name = value(name, "source_profile")) {
    // A source profile signs with its key, even if it also has a role.
    const bool signs = !visited.empty() && !value(name, "aws_access_key_id").empty();
    const std::string_view key = identity_key(name);
    if (signs || key == "aws_access_key_id") break;
    if (key.empty()) return failure("is a source_profile, and needs a key or a role_arn");
    if (key != "role_arn") return failure(fmt::format("has {}, which is not supported; give it a key or a role_arn", key));
    if (!value(name, "mfa_serial").empty()) return failure("has mfa_serial; use a role that needs no code");
    if (!visited.insert(name).second) return failure("is its own source_profile; give it a key");
    AwsRoleSettings role = sts_role(environment, s3.region, value(name, "role_arn"), value(name, "web_identity_token_file"));
    if (!value(name, "role_session_name").empty()) role.session_name = value(name, "role_session_name");
    role.external_id = value(name, "external_id");
    if (!role.problem.empty()) return std::unexpected(role.problem);
    if (role.source == AwsRoleSource::web_identity) {
      s3.role = std::move(role);
      return s3;
    }
    s3.assumed_roles.insert(s3.assumed_roles.begin(), std::move(role));
    const std::string source = value(name, "credential_source");
    if (source.empty() == value(name, "source_profile").empty())
      return failure("needs either source_profile or credential_source");
    if (source.empty()) continue;
    if (use_credential_source(s3, source, std::move(environment))) return s3;
    return failure(fmt::format("has credential_source '{}', which is not available here; use another one", quote(source)));
  }
  s3.credentials_file = has_shared_key(name) ? credentials_file_ : config_file_;
  s3.profile = has_shared_key(name) ? name : config_section(name);
  return s3;
}

}  // namespace squall::broker
