// ZooKeeper's error codes, as they stand in a reply's header (3.8, KeeperException.Code).
#pragma once

#include <cstdint>
#include <string_view>

namespace squall::zookeeper {

#define SQUALL_ZOOKEEPER_ERRORS(X)                                     \
  X(ok, 0, "Ok")                                                       \
  X(system_error, -1, "SystemError")                                   \
  X(runtime_inconsistency, -2, "RuntimeInconsistency")                 \
  X(data_inconsistency, -3, "DataInconsistency")                       \
  X(connection_loss, -4, "ConnectionLoss")                             \
  X(marshalling_error, -5, "MarshallingError")                         \
  X(unimplemented, -6, "Unimplemented")                                \
  X(operation_timeout, -7, "OperationTimeout")                         \
  X(bad_arguments, -8, "BadArguments")                                 \
  X(unknown_session, -12, "UnknownSession")                            \
  X(new_config_no_quorum, -13, "NewConfigNoQuorum")                    \
  X(reconfig_in_progress, -14, "ReconfigInProgress")                   \
  X(api_error, -100, "APIError")                                       \
  X(no_node, -101, "NoNode")                                           \
  X(no_auth, -102, "NoAuth")                                           \
  X(bad_version, -103, "BadVersion")                                   \
  X(no_children_for_ephemerals, -108, "NoChildrenForEphemerals")       \
  X(node_exists, -110, "NodeExists")                                   \
  X(not_empty, -111, "NotEmpty")                                       \
  X(session_expired, -112, "SessionExpired")                           \
  X(invalid_callback, -113, "InvalidCallback")                         \
  X(invalid_acl, -114, "InvalidACL")                                   \
  X(auth_failed, -115, "AuthFailed")                                   \
  X(session_moved, -118, "SessionMoved")                               \
  X(not_read_only, -119, "NotReadOnly")                                \
  X(ephemeral_on_local_session, -120, "EphemeralOnLocalSession")       \
  X(no_watcher, -121, "NoWatcher")                                     \
  X(request_timeout, -122, "RequestTimeout")                           \
  X(reconfig_disabled, -123, "ReconfigDisabled")                       \
  X(session_closed_require_sasl, -124, "SessionClosedRequireSaslAuth") \
  X(quota_exceeded, -125, "QuotaExceeded")                             \
  X(throttled_op, -127, "ThrottledOp")

enum class ErrorCode : std::int32_t {
#define SQUALL_ZOOKEEPER_ERROR_VALUE(name, value, text) name = value,
  SQUALL_ZOOKEEPER_ERRORS(SQUALL_ZOOKEEPER_ERROR_VALUE)
#undef SQUALL_ZOOKEEPER_ERROR_VALUE
};

// ZooKeeper's own name; "UnknownError" for a code that it has not.
[[nodiscard]] std::string_view to_string(ErrorCode error);

}  // namespace squall::zookeeper
