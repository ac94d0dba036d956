// The identities and server settings of a scenario with a [security] table.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"
#include "core/base/time.h"
#include "sim/scenario/plan/plan.h"

namespace squall::scenarios {

// Issues every certificate that the cluster trusts.
inline constexpr std::string_view cluster_authority = "cluster-ca";
// A server reads its certificate from this file if a step replaces it, and checks the file at this interval.
inline constexpr std::string_view server_key_store_path = "/keystore.pem";
inline constexpr Duration key_store_check_interval = std::chrono::milliseconds{200};
// The step expire_certificate installs a certificate with this lifetime.
inline constexpr Duration certificate_warning_time = std::chrono::seconds{1};

[[nodiscard]] std::string first_password_of(const SecuritySpec& security, std::string_view user);
// The declared users. If there are none, a run with real clients has a default one.
[[nodiscard]] std::vector<UserSpec> real_client_users(const Plan& plan, const SecuritySpec& security);
[[nodiscard]] std::string jaas_quoted(std::string_view text);
// The user of one client of a workload with the operation test-access.
[[nodiscard]] std::string access_tester_name(std::size_t workload, std::size_t client);
[[nodiscard]] bool replaces_certificates(const Plan& plan);
[[nodiscard]] std::string server_key_store(const ServerPlan& server, WallTime expires = WallTime::max());

// Secures the listeners in `values`, and enables the authorizer. Nodes and the harness act as the super user.
void add_security_settings(const Plan& plan, const SecuritySpec& security, const ServerPlan& server,
                           broker::ConfigValues& values);

}  // namespace squall::scenarios
