#include "tools/squall/doctor/source_credentials.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "broker/tiered/store/aws_credentials.h"
#include "broker/tiered/store/sigv4.h"
#include "core/protocol/sasl/crypto.h"
#include "core/runtime/linux/clock.h"
#include "core/runtime/linux/linux_world.h"
#include "tools/doctor/sources/http_access.h"

namespace squall::tools {
namespace {

// Unlike S3, the service `aps` encodes the path twice and has no header for the payload's hash.
runtime::HttpHeaders sign_aps_request(const doctor::HttpUrl& url, const broker::AwsCredentials& keys,
                                      const std::string& region) {
  const std::string time = fmt::format("{:%Y%m%dT%H%M%SZ}", fmt::gmtime(to_ms(runtime::Clock::wall_now()) / 1000));
  const std::string date = time.substr(0, time.find('T'));
  std::string host = url.authority();
  if (url.port == (url.tls ? 443 : 80)) host.resize(host.rfind(':'));
  runtime::HttpHeaders headers{{"host", host}, {"x-amz-date", time}};
  if (!keys.session_token.empty()) headers.emplace_back("x-amz-security-token", keys.session_token);
  const std::size_t query = url.target.find('?');
  std::string canonical =
      fmt::format("GET\n{}\n{}\n", broker::s3_encoded_path(url.target.substr(0, query)), url.target.substr(query + 1));
  std::string names;
  for (const auto& [name, value] : headers) {
    names.append(names.empty() ? "" : ";").append(name);
    canonical += fmt::format("{}:{}\n", name, value);
  }
  canonical += fmt::format("\n{}\n{}", names, broker::s3_payload_hash(""));
  const std::string scope = fmt::format("{}/{}/aps/aws4_request", date, region);
  const std::string to_sign = fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, broker::s3_payload_hash(canonical));
  const std::string secret = "AWS4" + keys.secret_access_key;
  ByteBuffer chained(secret.begin(), secret.end());
  for (const std::string_view step : std::initializer_list<std::string_view>{date, region, "aps", "aws4_request", to_sign}) {
    chained = protocol::sasl::hmac(protocol::sasl::Hash::sha_256, chained, as_bytes(step));
  }
  headers.emplace_back("authorization", fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={:02x}",
                                                    keys.access_key_id, scope, names, fmt::join(chained, "")));
  return headers;
}

class AwsChainSigner final : public doctor::RequestSigner {
 public:
  AwsChainSigner(broker::StoreSettings settings, std::string region)
      : settings_{std::move(settings)}, region_{std::move(region)} {}

  std::expected<runtime::HttpHeaders, std::string> sign(const doctor::HttpUrl& url) override {
    refresh_keys();
    if (!keys_) return std::unexpected{keys_.error()};
    return sign_aps_request(url, *keys_, region_);
  }

 private:
  // AWS hands out temporary keys at least five minutes before they expire. If a refresh fails, the earlier keys stay in use.
  void refresh_keys() {
    const auto now = std::chrono::steady_clock::now();
    if (keys_ && now < refresh_at_) return;
    refresh_at_ = now + std::chrono::minutes{1};
    runtime::LinuxOptions quiet;
    quiet.least_level = runtime::EventLevel::off;
    runtime::LinuxWorld world{quiet};
    world.run([&] {
      const auto found = broker::AwsCredentialsProvider{world, settings_}.get();
      if (found) {
        keys_ = *found;
      } else if (!keys_) {
        // The broker's remedy names one of its properties.
        const std::string& message = found.error().message;
        keys_ = std::unexpected{message.substr(0, message.find("; set AWS_")) +
                                "; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE"};
      }
    });
  }

  broker::StoreSettings settings_;
  std::string region_;
  std::expected<broker::AwsCredentials, std::string> keys_{std::unexpect};
  std::chrono::steady_clock::time_point refresh_at_{};
};

}  // namespace

std::map<std::string, std::string, std::less<>> doctor_environment() {
  std::map<std::string, std::string, std::less<>> variables;
  for (char* const* entry = environ; *entry != nullptr; ++entry) {
    const std::string_view variable{*entry};
    const std::size_t equals = variable.find('=');
    if (equals != std::string_view::npos) variables.emplace(variable.substr(0, equals), variable.substr(equals + 1));
  }
  return variables;
}

std::expected<void, std::string> add_environment_credentials(doctor::SourceOptions& options) {
  auto environment = doctor_environment();
  options.prometheus_access.token = environment["SQUALL_PROMETHEUS_TOKEN"];
  options.endpoint_access.token = environment["SQUALL_METRICS_ENDPOINT_TOKEN"];
  const std::string& region = options.prometheus_access.sigv4_region;
  if (region.empty()) return {};
  if (region.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos) {
    return std::unexpected{"--prometheus-sigv4: expected a region such as eu-west-1"};
  }
  environment.emplace("AWS_ROLE_SESSION_NAME", "squall-doctor");
  environment.erase("AWS_ENDPOINT_URL_S3");
  std::error_code ignored;
  // Only the settings of an S3 store have credentials, and they need a bucket.
  auto settings = broker::parse_store_settings(
      {.properties = {{"storage.s3.bucket.name", "unused"}, {"storage.s3.region", region}},
       .environment = std::move(environment),
       .working_dir = std::filesystem::current_path(ignored).string(),
       .read_file = [](const std::string& path) { return (std::ostringstream{} << std::ifstream{path}.rdbuf()).str(); }});
  if (!settings) return std::unexpected{"--prometheus-sigv4: " + settings.error()};
  options.prometheus_access.signer = std::make_shared<AwsChainSigner>(*std::move(settings), region);
  return {};
}

}  // namespace squall::tools
