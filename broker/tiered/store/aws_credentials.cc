#include "broker/tiered/store/aws_credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/tiered/store/aws_profiles.h"
#include "broker/tiered/store/role_requests.h"
#include "broker/tiered/store/store_io.h"
#include "core/base/quote.h"
#include "core/runtime/world.h"

namespace squall::broker {
namespace {

constexpr std::string_view no_aws_profile = "it has no profile";

// A file in a directory that cannot be listed, such as another user's home, counts as absent.
bool has_credentials_file(runtime::World& world, const std::string& path) {
  const std::size_t slash = path.rfind('/');
  const auto entries = world.list(path.substr(0, std::max<std::size_t>(slash, 1)));
  return entries && std::ranges::count(*entries, path.substr(slash + 1), &runtime::DirectoryEntry::name) > 0;
}

}  // namespace

std::expected<AwsCredentials, std::string> parse_aws_credentials(std::string_view text, std::string_view profile) {
  AwsSections sections = parse_aws_sections(text);
  const auto section = sections.find(profile);
  if (section == sections.end()) return std::unexpected(fmt::format("{} '{}'", no_aws_profile, quote(profile)));
  // No credential contains white space, so any comment may follow it.
  const auto word = [&](const char* key) {
    return section->second[key].substr(0, section->second[key].find_first_of(" \t\r"));
  };
  AwsCredentials credentials{word("aws_access_key_id"), word("aws_secret_access_key"), word("aws_session_token")};
  if (credentials.access_key_id.empty() || credentials.secret_access_key.empty()) {
    return std::unexpected(fmt::format("profile '{}' needs aws_access_key_id and aws_secret_access_key", quote(profile)));
  }
  return credentials;
}

StoreResult<AwsCredentials> AwsCredentialsProvider::get() {
  // The file is still read while a role is in use, because another program may write it after the start.
  if (settings_.s3.assumed_roles.empty() && (!role_ || world_.now() >= expires_at_)) {
    auto local = get_local();
    if (local || (is_file_broken_ && !role_) || settings_.s3.role.source == AwsRoleSource::none) {
      (void)std::exchange(role_, nullptr);  // its destructor may wait
      return local;
    }
  }
  if (!role_) role_ = std::make_shared<RoleCredentials>(world_, settings_);
  const std::shared_ptr<RoleCredentials> role = role_;
  auto credentials = role->get();
  if (!credentials && !file_problem_.empty()) credentials.error().message += fmt::format(" (also {})", file_problem_);
  return credentials;
}

void AwsCredentialsProvider::renew(const AwsCredentials& denied) {
  expires_at_ = {};
  if (const std::shared_ptr<RoleCredentials> role = role_) role->renew(denied);
}

std::optional<std::string> AwsCredentialsProvider::check() {
  const AwsRoleSettings& role = settings_.s3.role;
  const auto local = get_local();
  if (local) return std::nullopt;
  if (is_file_broken_ || role.source == AwsRoleSource::none) return local.error().message;
  if (const auto token = read_aws_role_token(world_, role); !token) return "no credentials: " + token.error();
  if (role.source != AwsRoleSource::instance) return std::nullopt;
  return local.error().message + ", unless this is an EC2 instance with a role, which is not checked";
}

StoreResult<AwsCredentials> AwsCredentialsProvider::get_local() {
  const S3Settings& s3 = settings_.s3;
  if (!s3.credentials.access_key_id.empty()) return s3.credentials;
  if (cached_ && world_.now() < expires_at_) return *cached_;
  std::string problem = "no credentials";
  if (!s3.credentials_file.empty()) {
    const auto text = read_store_setting_file(world_, s3.credentials_file);
    const auto parsed = text ? parse_aws_credentials(*text, s3.profile) : std::unexpected(text.error());
    if (parsed) cached_ = *parsed;
    if (!parsed && s3.role.source != AwsRoleSource::none) {
      is_file_broken_ = text ? !parsed.error().starts_with(no_aws_profile) : has_credentials_file(world_, s3.credentials_file);
    }
    if (!parsed) file_problem_ = problem = fmt::format("no credentials in {}: {}", s3.credentials_file, parsed.error());
  }
  expires_at_ = world_.now() + std::chrono::minutes{1};
  if (cached_) return *cached_;
  return std::unexpected(StoreError{
      .kind = StoreErrorKind::denied,
      .message = fmt::format("{}; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or {}storage.aws.credentials.file", problem,
                             settings_.property_prefix)});
}

}  // namespace squall::broker
