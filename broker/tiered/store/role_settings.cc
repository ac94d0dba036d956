#include "broker/tiered/store/role_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "broker/tiered/store/store_urls.h"
#include "core/base/config_text.h"

namespace squall::broker {
namespace {

class AwsRoleSelector {
 public:
  explicit AwsRoleSelector(const StoreSettingsSource::Values& environment) : environment_{environment} {}

  AwsRoleSettings select(std::string_view region) {
    if (!take_web_identity(region) && !take_container()) take_instance();
    return role_;
  }

  const AwsRoleSettings& select_sts(std::string_view region, std::string_view arn, std::string_view token_file) {
    role_.source = token_file.empty() ? AwsRoleSource::assumed : AwsRoleSource::web_identity;
    role_.token_file = token_file;
    role_.arn = arn;
    role_.session_name = value("AWS_ROLE_SESSION_NAME", "squall-broker");
    role_.timeout = std::chrono::seconds{10};
    take_endpoint(value("AWS_ENDPOINT_URL_STS").empty() ? "AWS_ENDPOINT_URL" : "AWS_ENDPOINT_URL_STS",
                  aws_service_endpoint("sts", region, value("AWS_USE_FIPS_ENDPOINT")));
    return role_;
  }

 private:
  [[nodiscard]] std::string value(std::string_view name, std::string_view fallback = {}) const {
    const auto found = environment_.find(name);
    const std::string_view text = found == environment_.end() ? std::string_view{} : config_text::trim(found->second);
    return std::string{text.empty() ? fallback : text};
  }

  // The problem does not repeat the value, because a URL can contain a password.
  void take_endpoint(std::string_view name, std::string_view fallback) {
    const auto url = StoreUrl::parse(value(name, fallback));
    if (url) role_.url = url->origin() + (url->path.empty() ? "/" : url->path);
    if (!url) role_.problem = fmt::format("{} must be an http:// or https:// URL without a user", name);
  }

  bool take_web_identity(std::string_view region) {
    const std::string token_file = value("AWS_WEB_IDENTITY_TOKEN_FILE");
    if (token_file.empty()) return false;
    select_sts(region, value("AWS_ROLE_ARN"), token_file);
    if (role_.arn.empty()) role_.problem = "AWS_ROLE_ARN is required with AWS_WEB_IDENTITY_TOKEN_FILE";
    return true;
  }

  bool take_container() {
    const std::string path = value("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    if (path.empty() && value("AWS_CONTAINER_CREDENTIALS_FULL_URI").empty()) return false;
    role_.source = AwsRoleSource::container;
    role_.token_file = value("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    role_.token = value("AWS_CONTAINER_AUTHORIZATION_TOKEN");
    role_.timeout = std::chrono::seconds{2};
    if (path.empty()) {
      take_endpoint("AWS_CONTAINER_CREDENTIALS_FULL_URI", "");
    } else if (path.starts_with('/') && is_visible_ascii(path)) {
      role_.url = "http://169.254.170.2" + path;
    } else {
      role_.problem = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must be a path that starts with /";
    }
    // The token and the credentials must not cross a network unencrypted.
    const auto url = StoreUrl::parse(role_.url);
    if (url && !url->is_tls && !url->is_loopback() && !url->is_in("169.254.170.2,169.254.170.23,fd00:ec2::23")) {
      role_.problem = "AWS_CONTAINER_CREDENTIALS_FULL_URI must use https://, loopback, or the address of the ECS or EKS agent";
    }
    return true;
  }

  void take_instance() {
    if (config_text::parse_boolean(value("AWS_EC2_METADATA_DISABLED")).value_or(false)) return;
    role_.source = AwsRoleSource::instance;
    std::string mode = value("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "ipv4");
    for (char& letter : mode) letter = letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    take_endpoint("AWS_EC2_METADATA_SERVICE_ENDPOINT", mode == "ipv6" ? "http://[fd00:ec2::254]" : "http://169.254.169.254");
    if (!role_.url.ends_with('/')) role_.url += '/';
    if (mode != "ipv4" && mode != "ipv6") role_.problem = "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE must be IPv4 or IPv6";
    role_.timeout = std::chrono::seconds{take_count("AWS_METADATA_SERVICE_TIMEOUT", "1")};
    role_.attempts = take_count("AWS_METADATA_SERVICE_NUM_ATTEMPTS", "3");
  }

  std::int64_t take_count(std::string_view name, std::string_view fallback) {
    const std::int64_t count = config_text::parse_integer(value(name, fallback)).value_or(0);
    if (count < 1) role_.problem = fmt::format("{} must be a positive integer", name);
    return std::clamp<std::int64_t>(count, 1, 1000);
  }

  const StoreSettingsSource::Values& environment_;
  AwsRoleSettings role_;
};

}  // namespace

AwsRoleSettings select_aws_role(const StoreSettingsSource::Values& environment, std::string_view region) {
  return AwsRoleSelector{environment}.select(region);
}

AwsRoleSettings sts_role(const StoreSettingsSource::Values& environment, std::string_view region, std::string_view arn,
                         std::string_view token_file) {
  return AwsRoleSelector{environment}.select_sts(region, arn, token_file);
}

}  // namespace squall::broker
