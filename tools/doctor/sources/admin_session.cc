#include "tools/doctor/sources/admin_session.h"

#include <fmt/format.h>

#include "core/client/security.h"
#include "tools/doctor/sources/raw_metrics.h"

namespace squall::doctor {

bool AdminSession::connect() {
  if (failed_ || connection_) return !failed_;
  const client::ConnectionOptions options{.client_id = std::string{doctor_client_id},
                                          .setup_timeout = timeout_,
                                          .request_timeout = timeout_,
                                          .security = security_};
  auto opened = client::Connection::open(world_, endpoint_, options);
  if (opened) {
    connection_ = *std::move(opened);
  } else {
    record_failure(opened.error(), {}, "ApiVersionsRequest");
    failed_ = true;
  }
  return !failed_;
}

void AdminSession::record_failure(const client::Error& error, std::string_view subject, std::string_view request_name) {
  request_name.remove_suffix(std::string_view{"Request"}.size());
  if (error.failure == client::Failure::unsupported && connection_) {
    failures_.push_back(
        {.spot = {fmt::format("{} of {}", subject, name_), fmt::format("it does not support {}", request_name)}});
    return;
  }
  failed_ = true;
  std::string why = security_ ? security_->explain(error) : error.to_string();
  if (error.failure == client::Failure::timed_out) {
    why = fmt::format("no response to {} within {} ms", request_name, to_ms(timeout_));
  } else if (error.failure == client::Failure::malformed) {
    why = "the response is not Kafka's protocol; a TLS listener needs --command-config";
  } else if (connection_ && request_name == "Metadata") {
    why = "it closed the connection at Metadata; the doctor needs a broker's listener, and --command-config if it uses SASL";
  }
  failures_.push_back({.spot = {"the admin API of " + name_, fmt::format("{}: {}", runtime::to_string(endpoint_), why)}});
}

bool AdminSession::succeeded(std::int16_t error_code, std::string_view subject) {
  if (error_code == 0) return true;
  const protocol::ErrorCode code = protocol::error_from_wire(error_code);
  SampleFailure failure{
      .spot = {fmt::format("{} of {}", subject, name_), fmt::format("it returned {}", protocol::to_string(code))},
      .is_transient = protocol::is_retriable(code)};
  // One response can have an error for each of thousands of partitions.
  if (failures_.empty() || failures_.back().spot != failure.spot) failures_.push_back(std::move(failure));
  return false;
}

}  // namespace squall::doctor
