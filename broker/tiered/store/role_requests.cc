#include "broker/tiered/store/role_requests.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "broker/tiered/store/aws_credentials.h"
#include "broker/tiered/store/s3_files.h"
#include "broker/tiered/store/s3_xml.h"
#include "broker/tiered/store/sigv4.h"
#include "broker/tiered/store/store_io.h"
#include "broker/tiered/store/store_urls.h"
#include "core/base/assert.h"
#include "core/base/config_text.h"
#include "core/base/json.h"
#include "core/base/quote.h"
#include "core/base/text.h"
#include "core/runtime/http.h"

namespace squall::broker {
namespace aws_role {
namespace {

using SessionResult = std::expected<AwsSession, std::string>;

S3Element child_of(const S3Element& parent, std::string_view name) {
  const auto found = std::ranges::find(parent.children, name, &S3Element::name);
  return found == parent.children.end() ? S3Element{} : *found;
}

// STS and the metadata services use the same field names, except for the token.
template <class Field>
SessionResult session_of(const Field& field, std::string_view token_name) {
  for (const std::string_view name : {std::string_view{"AccessKeyId"}, std::string_view{"SecretAccessKey"}, token_name}) {
    if (field(name).empty() || !is_visible_ascii(field(name))) {
      return std::unexpected(fmt::format("the response has no valid {}", name));
    }
  }
  const auto expires_at = parse_s3_time(field("Expiration"));
  if (!expires_at) return std::unexpected("the response has no valid Expiration");
  return AwsSession{.credentials = {.access_key_id = std::string{field("AccessKeyId")},
                                    .secret_access_key = std::string{field("SecretAccessKey")},
                                    .session_token = std::string{field(token_name)}},
                    .expires_at = *expires_at};
}

SessionResult session_of_json(std::string_view body) {
  const Json document = Json::parse(body).value_or(Json{});
  const std::string_view code = document["Code"].string().value_or("Success");
  if (code != "Success") return std::unexpected(quote(code));
  return session_of([&](std::string_view name) { return document[name].string().value_or(""); }, "Token");
}

// Returns the body of a successful response. Only the code of an error is reported, because its text may repeat the token.
std::expected<std::string, std::string> send(runtime::World& world, const StoreSettings& settings,
                                             runtime::HttpRequest request) {
  const AwsRoleSettings& role = settings.s3.role;
  auto certificates = read_s3_ca_file(world, settings, role.url);
  if (!certificates) return std::unexpected(std::move(certificates.error().message));
  request.trusted_certificates = *std::move(certificates);
  request.connect_timeout = role.timeout;
  request.timeout = 2 * role.timeout;
  request.response_bytes_max = std::size_t{64} << 10;
  auto response = world.http(request);
  if (!response) return std::unexpected(std::move(response.error()));
  if (response->status == 200) return std::move(response->body);
  const S3Element error = child_of(parse_s3_xml(response->body).value_or(S3Element{}), "Error");
  const std::string code = quote(error.value("Code"));
  return std::unexpected(fmt::format("HTTP {}{}{}", response->status, code.empty() ? "" : " ", code));
}

// Without `signer`, the request is not signed.
SessionResult from_sts(runtime::World& world, const StoreSettings& settings, S3Fields form, const AwsCredentials* signer) {
  const AwsRoleSettings& role = settings.s3.role;
  form.insert({{"Version", "2011-06-15"}, {"RoleArn", role.arn}, {"RoleSessionName", role.session_name}});
  runtime::HttpRequest request{.method = "POST",
                               .url = role.url,
                               .headers = {{"Content-Type", "application/x-www-form-urlencoded; charset=utf-8"}},
                               .body = s3_encoded_query(form),
                               .proxy = role.sts_proxy};
  if (signer != nullptr) {
    const StoreUrl url = StoreUrl::parse(role.url).value();
    const std::string origin = url.origin();
    SigV4Request to_sign{
        .method = "POST",
        .path = s3_encoded_path(url.path),
        .headers = {{"host", origin.substr(origin.find("//") + 2)}, {"x-amz-content-sha256", s3_payload_hash(request.body)}},
        .service = "sts"};
    sign_s3_request(to_sign, *signer, settings.s3.region, world.wall_now());
    request.headers.insert(request.headers.end(), to_sign.headers.begin(), to_sign.headers.end());
  }
  const auto body = send(world, settings, std::move(request));
  if (!body) return std::unexpected(body.error());
  const S3Element result = child_of(parse_s3_xml(*body).value_or(S3Element{}), form.at("Action") + "Result");
  const S3Element fields = child_of(result, "Credentials");
  return session_of([&](std::string_view name) { return config_text::trim(fields.value(name)); }, "SessionToken");
}

SessionResult from_assumed_roles(runtime::World& world, StoreSettings settings) {
  const std::vector<AwsRoleSettings> roles = std::exchange(settings.s3.assumed_roles, {});
  SessionResult session;
  if (settings.s3.role.source != AwsRoleSource::none) {
    session = request_aws_session(world, settings);
  } else {
    const auto key = AwsCredentialsProvider{world, settings}.get();
    session = key ? SessionResult{{.credentials = *key}} : std::unexpected(key.error().message);
  }
  for (const AwsRoleSettings& role : roles) {
    if (!session) break;
    settings.s3.role = role;
    S3Fields form{{"Action", "AssumeRole"}};
    if (!role.external_id.empty()) form.emplace("ExternalId", role.external_id);
    session = from_sts(world, settings, std::move(form), &session->credentials);
    if (!session) {
      session.error() = fmt::format("role_arn {}: {}; check the role's trust policy and the route to STS", printable(role.arn),
                                    session.error());
    }
  }
  return session;
}

SessionResult from_container(runtime::World& world, const StoreSettings& settings, const std::string& token) {
  runtime::HttpRequest request{.url = settings.s3.role.url, .headers = {{"Accept", "application/json"}}};
  if (!token.empty()) request.headers.emplace_back("Authorization", token);
  const auto body = send(world, settings, std::move(request));
  return body ? session_of_json(*body) : std::unexpected(body.error());
}

SessionResult from_instance(runtime::World& world, const StoreSettings& settings) {
  const std::string& base = settings.s3.role.url;
  const auto token =
      send(world, settings,
           {.method = "PUT", .url = base + "latest/api/token", .headers = {{"x-aws-ec2-metadata-token-ttl-seconds", "21600"}}});
  if (!token) return std::unexpected(token.error());
  const std::string header{config_text::trim(*token)};
  if (header.empty() || !is_visible_ascii(header)) return std::unexpected("the response is no IMDSv2 token");
  runtime::HttpRequest request{.url = base + "latest/meta-data/iam/security-credentials/",
                               .headers = {{"x-aws-ec2-metadata-token", header}}};
  const auto name = send(world, settings, request);
  if (!name) return std::unexpected(name.error());
  if (!is_store_name(config_text::trim(*name), "+=,@")) return std::unexpected("the response is no role name");
  request.url += config_text::trim(*name);
  const auto body = send(world, settings, std::move(request));
  return body ? session_of_json(*body) : std::unexpected(body.error());
}

}  // namespace
}  // namespace aws_role

std::expected<std::string, std::string> read_aws_role_token(runtime::World& world, const AwsRoleSettings& role) {
  if (!role.problem.empty()) return std::unexpected(role.problem);
  const auto failure = [&](std::string_view why) {
    if (role.token_file.empty()) return std::unexpected(fmt::format("cannot use AWS_CONTAINER_AUTHORIZATION_TOKEN: {}", why));
    return std::unexpected(fmt::format(
        "cannot use the token in {}: {}; check {}", printable(role.token_file), why,
        role.source == AwsRoleSource::container ? "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE" : "AWS_WEB_IDENTITY_TOKEN_FILE"));
  };
  std::string token = role.token;
  if (!role.token_file.empty()) {
    const auto text = read_store_setting_file(world, role.token_file);
    if (!text) return failure(text.error());
    token = config_text::trim(*text);
    if (token.empty()) return failure("it is empty");
  }
  if (token.find_first_of("\r\n") != std::string::npos) return failure("it has several lines");
  return token;
}

std::expected<AwsSession, std::string> request_aws_session(runtime::World& world, const StoreSettings& settings) {
  if (!settings.s3.assumed_roles.empty()) return aws_role::from_assumed_roles(world, settings);
  const AwsRoleSettings& role = settings.s3.role;
  SQUALL_ASSERT(role.source != AwsRoleSource::none, "only a configured role is requested");
  const auto token = read_aws_role_token(world, role);
  if (!token) return std::unexpected(token.error());
  // The path is omitted, because on ECS it is the secret that identifies the task.
  const auto explained = [&](aws_role::SessionResult session, std::string_view source, std::string_view remedy) {
    const std::string origin = StoreUrl::parse(role.url).value_or(StoreUrl{}).origin();
    if (!session) session.error() = fmt::format("{} at {}: {}; {}", source, origin, session.error(), remedy);
    return session;
  };
  if (role.source == AwsRoleSource::web_identity) {
    return explained(
        aws_role::from_sts(world, settings, {{"Action", "AssumeRoleWithWebIdentity"}, {"WebIdentityToken", *token}}, nullptr),
        "web identity", "check AWS_ROLE_ARN, the role's trust policy and the route to STS");
  }
  if (role.source == AwsRoleSource::container) {
    return explained(aws_role::from_container(world, settings, *token), "container role",
                     "check the task role or the pod identity association, and its agent");
  }
  return explained(aws_role::from_instance(world, settings), "instance role",
                   "attach a role (a container needs a metadata hop limit of 2), or set AWS_ACCESS_KEY_ID and "
                   "AWS_SECRET_ACCESS_KEY");
}

}  // namespace squall::broker
