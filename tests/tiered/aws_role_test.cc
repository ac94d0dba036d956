// IAM roles and proxies in virtual time. The world has no network, so the default addresses here are only text.
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "broker/tiered/store/aws_credentials.h"
#include "broker/tiered/store/s3_files.h"
#include "core/runtime/events.h"
#include "core/runtime/http.h"
#include "core/runtime/together.h"
#include "tests/support/disk_world.h"

namespace squall::broker::aws_role_test {
namespace {

using namespace std::chrono_literals;
using Values = StoreSettingsSource::Values;

constexpr const char* full_uri = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
constexpr const char* relative_uri = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";

StoreSettings settings_of(const Values& variables, Values properties = {}) {
  properties.emplace("storage.s3.bucket.name", "b");
  return parse_store_settings({.properties = properties, .environment = variables}).value();
}

// A container agent that takes a second to respond.
class AgentWorld final : public tests::DiskWorld {
 public:
  using DiskWorld::DiskWorld;

  std::expected<runtime::HttpResponse, std::string> http(const runtime::HttpRequest& /*request*/) override {
    ++requests;
    sleep_until(now() + 1s);
    if (is_down) return std::unexpected("timeout");
    return runtime::HttpResponse{
        .status = 200,
        .body = fmt::format(R"({{"AccessKeyId":"{}","SecretAccessKey":"s","Token":"t","Expiration":"{:%FT%TZ}"}})", ++issued,
                            fmt::gmtime(to_ms(wall_now() + lifetime) / 1000))};
  }

  std::size_t requests = 0;
  std::size_t issued = 0;
  bool is_down = false;
  std::chrono::seconds lifetime = 1h;
};

class AwsRoleRefresh : public testing::Test {
 protected:
  void run(const std::function<void(AwsCredentialsProvider&)>& body) {
    ASSERT_TRUE(world_.run([&] {
      const StoreSettings settings = settings_of({{full_uri, "http://127.0.0.1:1/"}, {"AWS_SHARED_CREDENTIALS_FILE", "/keys"}});
      AwsCredentialsProvider provider{world_, settings};
      body(provider);
    }));
  }
  void pass(Duration time) { world_.sleep_until(world_.now() + time); }

  tests::TestDisk disk_;
  AgentWorld world_{disk_};
};

TEST_F(AwsRoleRefresh, CallersShareOneRequestAndNeverWaitForALaterOne) {
  run([&](AwsCredentialsProvider& provider) {
    runtime::together(world_, "get", 8, [&] { EXPECT_EQ(provider.get().value().access_key_id, "1"); });
    pass(23min);
    EXPECT_EQ(world_.requests, 1U);
    pass(8min);
    EXPECT_EQ(provider.get().value().access_key_id, "2");
    world_.is_down = true;
    for (const Instant end = world_.now() + 2h; world_.now() < end; pass(7s)) {
      const Instant before = world_.now();
      ASSERT_EQ(provider.get().value().access_key_id, "2");
      ASSERT_TRUE(world_.now() == before);
    }
    const std::uint64_t errors = world_.metrics().counter("squall_broker_remote_credential_errors_total").value;
    EXPECT_TRUE(errors > 100 && errors < 300) << errors;
    EXPECT_EQ(world_.count(runtime::EventName::remote_storage_failed), errors);
    world_.is_down = false;
    pass(35s);
    EXPECT_EQ(provider.get().value().access_key_id, "3");
    EXPECT_EQ(provider.refresh_failure(), "");
  });
}

TEST_F(AwsRoleRefresh, DenialsCauseOneRequestInTenSeconds) {
  run([&](AwsCredentialsProvider& provider) {
    const AwsCredentials first = provider.get().value();
    runtime::together(world_, "renew", 8, [&] {
      provider.renew(first);
      EXPECT_EQ(provider.get().value().access_key_id, "2");
    });
    provider.renew(provider.get().value());
    pass(10s);
    provider.renew(first);
    EXPECT_EQ(world_.requests, 2U);
    provider.renew(provider.get().value());
    EXPECT_EQ(world_.requests, 3U);
  });
}

TEST_F(AwsRoleRefresh, ALateAgentAndAWrongClockAreSurvived) {
  world_.is_down = true;
  world_.lifetime = -1h;
  run([&](AwsCredentialsProvider& provider) {
    EXPECT_FALSE(provider.get());
    EXPECT_FALSE(provider.get());
    EXPECT_EQ(world_.requests, 3U);
    world_.is_down = false;
    pass(20s);
    EXPECT_EQ(provider.get().value().access_key_id, "1");
  });
}

TEST_F(AwsRoleRefresh, ALateFileReplacesTheRoleForGood) {
  run([&](AwsCredentialsProvider& provider) {
    EXPECT_EQ(provider.get().value().access_key_id, "1");
    const std::string_view text = "[default]\naws_access_key_id=file\naws_secret_access_key=s";
    ASSERT_TRUE(runtime::pwrite_all(*world_.open("/keys", runtime::OpenMode::create).value(), as_bytes(text), 0));
    pass(1min);
    EXPECT_EQ(provider.get().value().access_key_id, "file");
    ASSERT_TRUE(world_.remove("/keys"));
    pass(2h);
    EXPECT_EQ(provider.get().value().access_key_id, "file");
    EXPECT_EQ(world_.requests, 1U);
  });
}

TEST_F(AwsRoleRefresh, NoRoleReplacesAMalformedOrUnreadableFile) {
  run([&](AwsCredentialsProvider& provider) {
    const std::string_view text = "[default]\naws_access_key_id=file";
    ASSERT_TRUE(runtime::pwrite_all(*world_.open("/keys", runtime::OpenMode::create).value(), as_bytes(text), 0));
    EXPECT_TRUE(provider.check().value().contains("/keys: profile 'default' needs"));
    EXPECT_FALSE(provider.get());
    world_.fault = [](std::string_view /*call*/, const std::string& path) {
      return path == "/keys" ? std::optional{runtime::IoError::timed_out} : std::nullopt;
    };
    EXPECT_FALSE(provider.get());
    EXPECT_EQ(world_.requests, 0U);
  });
}

TEST(AwsRoleVariables, AnIncompleteWebIdentityLeavesTheFileInUse) {
  EXPECT_EQ(settings_of({{"AWS_WEB_IDENTITY_TOKEN_FILE", "/t"}, {"HOME", "/h"}}).s3.credentials_file, "/h/.aws/credentials");
}

TEST_F(AwsRoleRefresh, NeitherACheckNorAnInvalidVariableCausesARequest) {
  ASSERT_TRUE(world_.run([&] {
    EXPECT_TRUE(check_s3_files(world_, settings_of({})).at(0).contains("not checked"));
    EXPECT_TRUE(check_s3_files(world_, settings_of({{relative_uri, "/v2"}})).empty());
    for (const auto& [name, value] : {std::pair<const char*, const char*>{full_uri, "http://agent.invalid/"},
                                      {full_uri, "http://127.0.0.1.invalid/"},
                                      {full_uri, "http://127.0.0.1:1@agent.invalid/"},
                                      {full_uri, "http://169.254.169.254/"},
                                      {relative_uri, "@agent.invalid/"},
                                      {"AWS_WEB_IDENTITY_TOKEN_FILE", "/token"},
                                      {"AWS_EC2_METADATA_SERVICE_ENDPOINT", "127.0.0.1:1"},
                                      {"AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "6"},
                                      {"AWS_METADATA_SERVICE_TIMEOUT", "soon"}}) {
      const StoreSettings settings = settings_of({{name, value}});
      EXPECT_TRUE(check_s3_files(world_, settings).at(0).contains(name)) << value;
      EXPECT_FALSE(AwsCredentialsProvider(world_, settings).get()) << value;
    }
  }));
  EXPECT_EQ(world_.requests, 0U);
}

// The values are those of botocore's endpoint rules.
TEST(AwsRoleVariables, EndpointsFollowThePartitionAndFips) {
  const auto endpoints = [](const char* region, const char* fips) {
    const S3Settings s3 =
        settings_of({{"AWS_REGION", region}, {"AWS_USE_FIPS_ENDPOINT", fips}, {"AWS_WEB_IDENTITY_TOKEN_FILE", "/t"}}).s3;
    return s3.endpoint + " " + s3.role.url;
  };
  EXPECT_EQ(endpoints("eusc-de-east-1", ""), "https://s3.eusc-de-east-1.amazonaws.eu https://sts.eusc-de-east-1.amazonaws.eu/");
  EXPECT_EQ(endpoints("us-east-2", "true"),
            "https://s3-fips.us-east-2.amazonaws.com https://sts-fips.us-east-2.amazonaws.com/");
  EXPECT_EQ(endpoints("us-gov-west-1", "true"),
            "https://s3-fips.us-gov-west-1.amazonaws.com https://sts.us-gov-west-1.amazonaws.com/");
}

TEST(AwsRoleVariables, TheDefaultAddressesAreThoseOfTheSdks) {
  const auto url = [](const Values& variables) {
    const AwsRoleSettings role = settings_of(variables).s3.role;
    return role.problem + role.url;
  };
  EXPECT_EQ(url({}), "http://169.254.169.254/");
  EXPECT_EQ(url({{"AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE", "IPv6"}}), "http://[fd00:ec2::254]/");
  EXPECT_EQ(url({{relative_uri, "/v2/x"}, {full_uri, "http://localhost/"}}), "http://169.254.170.2/v2/x");
  for (const char* full : {"http://169.254.170.23/v1", "http://[fd00:ec2::23]/v1", "http://[::1]:9/", "https://a.invalid/?b"}) {
    EXPECT_EQ(url({{full_uri, full}}), full);
  }
  EXPECT_EQ(url({{"AWS_WEB_IDENTITY_TOKEN_FILE", "/t"}, {"AWS_ROLE_ARN", "a"}, {"AWS_REGION", "cn-north-1"}}),
            "https://sts.cn-north-1.amazonaws.com.cn/");
}

TEST(AwsRoleVariables, ANamedIdentityOrTheSwitchExcludesTheInstanceRole) {
  for (const StoreSettings& settings :
       {settings_of({{"AWS_EC2_METADATA_DISABLED", "true"}}), settings_of({{"AWS_PROFILE", "ops"}}),
        settings_of({}, {{"storage.aws.credentials.file", "/keys"}}), settings_of({}, {{"storage.aws.profile", "default"}})}) {
    EXPECT_EQ(settings.s3.role.source, AwsRoleSource::none);
  }
}

TEST(StoreProxy, VariablesApplyBySchemeExceptToListedHosts) {
  const Values variables{{"https_proxy", "tls"},
                         {"HTTPS_PROXY", "other"},
                         {"HTTP_PROXY", "plain"},
                         {"NO_PROXY", "A.test, .b.test *.c.test,d.test:9000,10.0.0.0/8,[fd12::1]:80,fd12::80"}};
  const auto proxy = [&](const char* url) { return settings_of(variables, {{"storage.s3.endpoint.url", url}}).s3.proxy; };
  for (const char* url : {"https://a.test", "http://x.a.TEST", "http://b.test", "http://x.c.test", "http://d.test:9000",
                          "http://10.1.2.3", "http://[fd12::1]", "http://[fd12::80]", "http://127.0.0.1", "http://localhost"}) {
    EXPECT_EQ(proxy(url), "") << url;
  }
  for (const char* url : {"http://xa.test", "http://d.test", "http://11.0.0.1"}) EXPECT_EQ(proxy(url), "plain") << url;
  EXPECT_EQ(settings_of(variables).s3.proxy, "tls");
  EXPECT_EQ(settings_of(variables, {{"storage.s3.proxy.url", "none"}}).s3.proxy, "");
  for (const char* hosts : {"*", "b.s3.us-east-1.amazonaws.com"}) {
    EXPECT_EQ(settings_of(variables, {{"storage.s3.proxy.excluded.hosts", hosts}}).s3.proxy, "");
  }
}

}  // namespace
}  // namespace squall::broker::aws_role_test
