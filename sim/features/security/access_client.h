// The operation test-access: changes the ACLs and the password of its own user, tries what they allow and forbid, and reports
// to the check `nothing_without_grant`.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/client/admin.h"
#include "sim/engine/cluster.h"
#include "sim/engine/credentials.h"
#include "sim/features/api/history/service_checks.h"
#include "sim/features/security/access_model.h"
#include "sim/features/security/api_permissions.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios::conformance {

class AccessClient {
 public:
  // `admin` acts as the super user.
  AccessClient(Cluster& cluster, ClusterModel& model, CheckList& checks, const ClientNode& node, runtime::World& world,
               client::Admin& admin, SecuritySpec security);

  // One change, and then a few attempts. May wait.
  void run_round();

 private:
  using Link = std::shared_ptr<client::Connection>;
  enum class Change : std::uint8_t { abandoned, done_once, maybe_repeated };

  // ---- changes ----
  [[nodiscard]] bool prepare();
  [[nodiscard]] Change change(const std::function<bool()>& send, AccessState next);
  void toggle_rule();
  [[nodiscard]] bool change_password(const protocol::AlterUserScramCredentialsRequest& request);
  [[nodiscard]] bool rotate_password();
  [[nodiscard]] bool delete_password();

  // ---- attempts ----
  void try_operation(protocol::AclOperation operation);
  void try_password(std::int64_t password);
  void try_quota();
  void try_fetch_quota();
  void try_mutation_quota();
  void try_connection_limit();
  void try_trust_store_change();
  [[nodiscard]] std::optional<std::int16_t> fetch();
  [[nodiscard]] std::optional<std::int16_t> alter_config();
  void judge(Permitted permitted, bool succeeded, const std::string& action);

  // ---- logins ----
  void try_bad_credential();
  void try_bad_token(std::uint64_t turn);
  void try_token_times(const Link& link);
  void try_session();
  void expect_rejection(std::shared_ptr<client::Security> security, std::string_view credential);
  [[nodiscard]] std::shared_ptr<client::Security> login_of(const std::string& user, const std::string& password);
  [[nodiscard]] std::shared_ptr<client::Security> login_of(std::string_view user);
  [[nodiscard]] bool is_served(client::Connection& connection);
  [[nodiscard]] bool uses_tokens() const { return security_.uses_sasl() && security_.mechanism == "OAUTHBEARER"; }

  // ---- a second user, whose ACLs are all replaced before it tries every API ----
  [[nodiscard]] bool prepare_tenant();
  void try_all_apis();

  [[nodiscard]] const broker::BrokerConfig& broker_config() const;
  [[nodiscard]] const ServerNode* choose_broker();
  [[nodiscard]] client::Result<Link> connect(std::shared_ptr<client::Security> security, const std::string& client_id);
  [[nodiscard]] std::shared_ptr<client::Security> credentials(std::int64_t password);
  [[nodiscard]] std::string password_text(std::int64_t password) const;
  [[nodiscard]] Offset oldest_metadata() const;
  [[nodiscard]] Instant deadline() const { return world_.now() + timeout_; }

  Cluster& cluster_;
  ClusterModel& model_;
  Check granted_;
  Check quotas_;
  runtime::World& world_;
  client::Admin& admin_;
  SecuritySpec security_;
  Random random_;
  Duration timeout_;
  std::string user_;
  std::string topic_;
  AccessModel access_;
  Offset prepared_at_ = no_offset;  // the metadata end from which the topic and the quota exist
  std::uint64_t rounds_ = 0;
  bool quota_tested_ = false;
  bool is_first_process_;
  std::string broker_name_;  // of the last connection
  // Kept across changes, so that neither a connection nor a fetch session can outlive a grant.
  Link link_;
  std::string link_broker_;
  std::int32_t session_id_ = 0;
  std::int32_t session_epoch_ = 0;
  Tenant tenant_;
  bool knows_grants_ = is_first_process_;  // no change of the tenant's ACLs can still arrive
  std::uint64_t next_mistake_ = random_.below(1000);
  std::map<std::pair<std::string, std::string>, std::shared_ptr<client::Security>> logins_;  // by user and password
  Link old_session_;
  Instant old_session_ends_{};
};

}  // namespace squall::scenarios::conformance
