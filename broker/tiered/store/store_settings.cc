#include "broker/tiered/store/store_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/tiered/store/aws_profiles.h"
#include "broker/tiered/store/role_settings.h"
#include "broker/tiered/store/store_io.h"
#include "broker/tiered/store/store_urls.h"
#include "core/base/config_text.h"
#include "core/base/quote.h"
#include "core/base/text.h"

namespace squall::broker {
namespace {

bool is_store_proxy_url(std::string url) {
  const std::size_t scheme_end = url.find("://");
  const std::size_t user_end = url.rfind('@');
  if (scheme_end == std::string::npos || !is_visible_ascii(url)) return false;
  if (user_end != std::string::npos && user_end > scheme_end) url.erase(scheme_end + 3, user_end - scheme_end - 2);
  const auto parsed = StoreUrl::parse(url);
  return parsed && parsed->path.size() <= 1;
}

bool is_complete_web_identity(const AwsRoleSettings& role) {
  return role.source == AwsRoleSource::web_identity && role.problem.empty();
}

// Consumes the properties one by one, and keeps the first error.
class StoreSettingsParser {
 public:
  explicit StoreSettingsParser(const StoreSettingsSource& source)
      : source_{source}, unread_{source.properties}, environment_{source.environment} {}

  std::expected<StoreSettings, std::string> parse() {
    StoreSettings settings{.property_prefix = source_.property_prefix};
    const Setting backend = take("storage.backend");
    const Setting bucket = take("storage.s3.bucket.name");
    if (backend && backend.value != "s3" && backend.value != "directory") reject(backend, "s3 or directory");
    if (backend ? backend.value == "s3" : static_cast<bool>(bucket)) settings.backend = StoreBackend::s3;
    uses_s3_ = settings.backend == StoreBackend::s3;
    const Setting root = take("storage.root");
    settings.root = root ? absolute(root.value) : source_.default_root;
    while (settings.root.size() > 1 && settings.root.ends_with('/')) settings.root.pop_back();
    if (root && !uses_s3_ && settings.root == "/") reject(root, "a directory below /");
    settings.directory_timeout = take_milliseconds("storage.directory.timeout.ms", settings.directory_timeout);
    settings.key_prefix = take_key_prefix();
    if (uses_s3_ && !bucket) fail(bucket, "is required for an S3 store");
    if (bucket && (!is_store_name(bucket.value) || bucket.value.starts_with('.'))) reject(bucket, "the name of a bucket");
    settings.s3.bucket = bucket.value;
    take_profile(settings);
    take_proxies(settings.s3);
    take_encryption(settings.s3);
    take_storage_class(settings.s3);
    take_tuning(settings.s3);
    // A misspelled name is the likely cause of any other error.
    if (!unread_.empty()) {
      return std::unexpected(fmt::format("{}{}: unknown object store setting; see docs/reference/object-stores.md",
                                         source_.property_prefix, quote(unread_.begin()->first)));
    }
    if (!error_.empty()) return std::unexpected(error_);
    return settings;
  }

 private:
  struct Setting {
    std::string name{};  // of the property or variable
    std::string value{};
    explicit operator bool() const { return !value.empty(); }
  };

  // The property, or else the first of the variables that is set. Only an S3 store reads variables.
  Setting take(std::string_view key, std::initializer_list<std::string_view> variables = {}) {
    Setting setting{.name = fmt::format("{}{}", source_.property_prefix, key)};
    if (const auto found = unread_.find(key); found != unread_.end()) {
      setting.value = config_text::trim(found->second);
      unread_.erase(found);
    }
    for (const std::string_view name : variables) {
      if (Setting other = variable(name); !setting && other) setting = std::move(other);
    }
    return setting;
  }

  [[nodiscard]] Setting variable(std::string_view name) const {
    const auto found = environment_.find(name);
    const bool is_set = uses_s3_ && found != environment_.end();
    return {.name = std::string{name}, .value = is_set ? std::string{config_text::trim(found->second)} : ""};
  }

  void fail(const Setting& setting, std::string_view problem) {
    if (error_.empty()) error_ = fmt::format("{}: {}", setting.name, problem);
  }

  void reject(const Setting& setting, std::string_view expected) {
    fail(setting, fmt::format("must be {}, not '{}'", expected, quote(setting.value)));
  }

  [[nodiscard]] std::string absolute(const std::string& path) const {
    if (path.empty() || path.starts_with('/')) return path;
    return source_.working_dir + (source_.working_dir.ends_with('/') ? "" : "/") + path;
  }

  std::int64_t take_integer(std::string_view key, std::int64_t fallback, std::int64_t min, std::int64_t max) {
    const Setting setting = take(key);
    if (!setting) return fallback;
    const auto number = config_text::parse_integer(setting.value);
    if (number && *number >= min && *number <= max) return *number;
    reject(setting, fmt::format("an integer from {} to {}", min, max));
    return fallback;
  }

  Duration take_milliseconds(std::string_view key, Duration fallback) {
    return std::chrono::milliseconds{take_integer(key, to_ms(fallback), 1, 3'600'000)};
  }

  std::string take_key_prefix() {
    const Setting prefix = take("key.prefix");
    if (!prefix) return {};
    std::string path = prefix.value;
    if (path.ends_with('/')) path.pop_back();
    if (!is_valid_object_key(path) || !is_store_name(path, "/+=")) {
      reject(prefix, "a relative path of letters, digits and ._-+=, in which no name starts with a dot");
    }
    return path + '/';
  }

  void take_address(S3Settings& s3) {
    if (const Setting region = take("storage.s3.region", {"AWS_REGION", "AWS_DEFAULT_REGION"})) {
      if (!is_store_name(region.value)) reject(region, "a region such as eu-west-1");
      s3.region = region.value;
    }
    const Setting endpoint = take("storage.s3.endpoint.url", {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"});
    s3.endpoint = aws_service_endpoint("s3", s3.region, variable("AWS_USE_FIPS_ENDPOINT").value);
    if (endpoint) {
      const auto url = StoreUrl::parse(endpoint.value);
      // The value is not repeated, because a URL can contain a password.
      if (!url || url->path.size() > 1)
        fail(endpoint, "must be https://HOST[:PORT] or http://HOST[:PORT], without a user or a path");
      s3.endpoint = url ? url->origin() : "";
    }
    // AWS's wildcard certificate does not cover a bucket name with a dot.
    s3.path_style = endpoint || s3.bucket.contains('.');
    if (const Setting style = take("storage.s3.path.style.access.enabled")) {
      const auto enabled = config_text::parse_boolean(style.value);
      if (!enabled) reject(style, "true or false");
      s3.path_style = enabled.value_or(false);
    }
    s3.ca_file = absolute(take("storage.s3.ca.file", {"AWS_CA_BUNDLE"}).value);
  }

  // Returns whether a role of the machine may stand in for a missing key.
  bool take_credentials(S3Settings& s3) {
    Setting id = take("storage.aws.access.key.id");
    Setting secret = take("storage.aws.secret.access.key");
    Setting token = take("storage.aws.session.token");
    Setting file = take("storage.aws.credentials.file");
    Setting profile = take("storage.aws.profile");
    if (!id && !secret && !token && !file && !profile) {
      id = variable("AWS_ACCESS_KEY_ID");
      secret = variable("AWS_SECRET_ACCESS_KEY");
      if (id || secret) token = variable("AWS_SESSION_TOKEN");
    }
    if (id && !secret) fail(secret, fmt::format("is required with {}", id.name));
    if (!id && (secret || token)) fail(id, fmt::format("is required with {}", secret ? secret.name : token.name));
    for (const Setting* part : {&id, &token}) {
      if (!is_visible_ascii(part->value)) fail(*part, "must be printable ASCII without spaces");
    }
    s3.credentials = {.access_key_id = id.value, .secret_access_key = secret.value, .session_token = token.value};
    const bool allows_role = uses_s3_ && !id && !file && !profile;
    if (!file) file = variable("AWS_SHARED_CREDENTIALS_FILE");
    if (const Setting home = variable("HOME"); !file && home) file.value = home.value + "/.aws/credentials";
    s3.credentials_file = absolute(file.value);
    if (!profile) profile = variable("AWS_PROFILE");
    if (profile) s3.profile = profile.value;
    return allows_role;
  }

  // A complete web identity precedes every profile. No other role replaces an identity that the user has named.
  [[nodiscard]] AwsRoleSettings machine_role(const S3Settings& s3) const {
    const AwsRoleSettings role = select_aws_role(environment_, s3.region);
    return s3.profile == "default" || is_complete_web_identity(role) ? role : AwsRoleSettings{};
  }

  // Returns the keys of the profile that no property or variable overrides.
  std::vector<std::string_view> take_profile_defaults(const AwsProfiles& profiles, const std::string& profile, bool applies) {
    std::vector<std::string_view> keys;
    const auto take_default = [&](std::string_view key, std::string_view property, std::initializer_list<const char*> names) {
      const std::string value = profiles.value(profile, key);
      const auto is_set = [&](const char* name) { return static_cast<bool>(variable(name)); };
      if (value.empty() || unread_.contains(property) || std::ranges::any_of(names, is_set)) return;
      keys.push_back(key);
      if (applies) environment_[*names.begin()] = value;
    };
    take_default("region", "storage.s3.region", {"AWS_REGION", "AWS_DEFAULT_REGION"});
    take_default("endpoint_url", "storage.s3.endpoint.url", {"AWS_ENDPOINT_URL"});
    take_default("ca_bundle", "storage.s3.ca.file", {"AWS_CA_BUNDLE"});
    take_default("use_fips_endpoint", "", {"AWS_USE_FIPS_ENDPOINT"});
    return keys;
  }

  // Releases up to 0.3.0 ignore the config file. So that an upgrade changes no node's identity or region, the file applies
  // only on request, or if there is no other source of credentials.
  void take_profile(StoreSettings& settings) {
    S3Settings& s3 = settings.s3;
    const bool allows_role = take_credentials(s3);
    const Setting wanted = take("storage.aws.config.enabled");
    const auto is_wanted = config_text::parse_boolean(wanted.value);
    if (wanted && !is_wanted) reject(wanted, "true or false");
    std::string file = absolute(variable("AWS_CONFIG_FILE").value);
    if (const Setting home = variable("HOME"); file.empty() && home) file = absolute(home.value + "/.aws/config");
    const AwsProfiles profiles{source_, file, s3.credentials_file};
    const std::string profile = s3.profile;
    const bool has_key = !s3.credentials.access_key_id.empty();
    const bool has_role = allows_role && machine_role(s3).source != AwsRoleSource::none;
    const std::string_view identity = profiles.identity_key(profile);
    const bool applies = is_wanted.value_or(!identity.empty() && !has_key && !has_role && !profiles.has_shared_key(profile));
    std::vector<std::string_view> keys = take_profile_defaults(profiles, profile, applies);
    take_address(s3);
    if (allows_role) s3.role = machine_role(s3);
    if (is_complete_web_identity(s3.role)) {
      if (profiles.has_shared_key(profile)) settings.warnings.push_back(replaced_key_warning(s3));
      s3.credentials_file.clear();
    } else if (!has_key && !identity.empty()) {
      keys.push_back(identity);
      const auto resolved = applies ? profiles.with_identity(s3, environment_) : s3;
      s3 = resolved.value_or(s3);
      if (!resolved && is_wanted) fail(wanted, resolved.error());
      if (!resolved) settings.warnings.push_back("AWS " + resolved.error());
    }
    s3.role.token_file = absolute(s3.role.token_file);
    if (applies || is_wanted || keys.empty()) return;
    settings.warnings.push_back(fmt::format(
        "AWS profile '{}' in {} has {}, which the AWS SDKs would use and this node ignores; set {}storage.aws.config.enabled "
        "to true to use the profile, or to false to confirm",
        quote(profile), printable(file), fmt::join(keys, " and "), source_.property_prefix));
  }

  [[nodiscard]] std::string replaced_key_warning(const S3Settings& s3) const {
    return fmt::format(
        "this node signs as the web identity {}, where release 0.2.0 used the key in {}; to use the key, set "
        "{}storage.aws.credentials.file, and otherwise remove the key",
        printable(s3.role.arn), printable(s3.credentials_file), source_.property_prefix);
  }

  void take_proxies(S3Settings& s3) {
    const Setting proxy = take("storage.s3.proxy.url");
    const Setting excluded = take("storage.s3.proxy.excluded.hosts", {"no_proxy", "NO_PROXY"});
    if (proxy.value == "none") return;
    if (proxy && !is_store_proxy_url(proxy.value)) fail(proxy, "must be http[s]://[USER:PASSWORD@]HOST:PORT, or none");
    const auto proxy_for = [&](const std::optional<StoreUrl>& url) -> std::string {
      if (!url || url->is_in(excluded.value)) return {};
      if (proxy) return proxy.value;
      if (url->is_loopback() || url->is_in("localhost")) return {};
      for (const char* name : {url->is_tls ? "https_proxy" : "http_proxy", url->is_tls ? "HTTPS_PROXY" : "HTTP_PROXY"}) {
        if (const Setting found = variable(name)) return found.value;
      }
      return {};
    };
    auto store = StoreUrl::parse(s3.endpoint);
    if (store && !s3.path_style) store->host.insert(0, s3.bucket + ".");
    s3.proxy = proxy_for(store);
    if (s3.role.source == AwsRoleSource::web_identity) s3.role.sts_proxy = proxy_for(StoreUrl::parse(s3.role.url));
    for (AwsRoleSettings& role : s3.assumed_roles) role.sts_proxy = proxy_for(StoreUrl::parse(role.url));
  }

  void take_encryption(S3Settings& s3) {
    const Setting algorithm = take("storage.s3.sse.algorithm");
    const Setting key = take("storage.s3.sse.kms.key.id");
    const Setting bucket_key = take("storage.s3.sse.bucket.key.enabled");
    const bool uses_kms = algorithm.value == "aws:kms" || algorithm.value == "aws:kms:dsse";
    if (algorithm && !uses_kms && algorithm.value != "AES256") reject(algorithm, "AES256, aws:kms or aws:kms:dsse");
    if (!is_visible_ascii(key.value)) reject(key, "the id, alias or ARN of a KMS key");
    if (key && !uses_kms) fail(key, fmt::format("needs {}=aws:kms", algorithm.name));
    s3.encryption = algorithm.value;
    s3.kms_key = key.value;
    if (!bucket_key) return;
    const auto enabled = config_text::parse_boolean(bucket_key.value);
    if (!enabled) reject(bucket_key, "true or false");
    if (algorithm.value != "aws:kms") fail(bucket_key, fmt::format("needs {}=aws:kms", algorithm.name));
    s3.bucket_key_enabled = enabled.value_or(false) ? "true" : "false";
  }

  // Other servers have their own classes, so an unknown name is left to the server.
  void take_storage_class(S3Settings& s3) {
    const Setting name = take("storage.s3.storage.class");
    if (name.value.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") != std::string::npos) {
      reject(name, "a storage class in upper case, such as STANDARD_IA");
    }
    if (name.value == "GLACIER" || name.value == "DEEP_ARCHIVE") {
      fail(name,
           fmt::format("objects in {} cannot be read until they are restored; use GLACIER_IR or STANDARD_IA", name.value));
    }
    s3.storage_class = name.value;
  }

  void take_tuning(S3Settings& s3) {
    const Setting checksum = take("storage.s3.checksum.algorithm");
    if (checksum && checksum.value != "crc32c" && checksum.value != "md5") reject(checksum, "crc32c or md5");
    if (checksum.value == "md5") s3.checksum = S3Checksum::md5;
    s3.part_bytes = static_cast<std::size_t>(
        take_integer("storage.s3.multipart.upload.part.size", static_cast<std::int64_t>(s3.part_bytes), 1024, 1 << 30));
    s3.parallel_parts =
        static_cast<std::uint32_t>(take_integer("storage.s3.multipart.upload.concurrency", s3.parallel_parts, 1, 64));
    s3.list_page_keys = static_cast<std::uint32_t>(take_integer("storage.s3.list.page.size", s3.list_page_keys, 1, 1000));
    s3.attempts_max = static_cast<std::uint32_t>(take_integer("storage.s3.max.attempts", s3.attempts_max, 1, 100));
    s3.retry_backoff = take_milliseconds("storage.s3.retry.backoff.ms", s3.retry_backoff);
    s3.connect_timeout = take_milliseconds("storage.s3.connect.timeout.ms", s3.connect_timeout);
    s3.attempt_timeout = take_milliseconds("storage.s3.attempt.timeout.ms", s3.attempt_timeout);
  }

  const StoreSettingsSource& source_;
  StoreSettingsSource::Values unread_;
  StoreSettingsSource::Values environment_;  // with the defaults from the profile
  bool uses_s3_ = false;
  std::string error_;
};

}  // namespace

std::expected<StoreSettings, std::string> parse_store_settings(const StoreSettingsSource& source) {
  return StoreSettingsParser{source}.parse();
}

}  // namespace squall::broker
