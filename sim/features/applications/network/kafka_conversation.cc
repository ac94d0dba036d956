#include "sim/features/applications/network/kafka_conversation.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/text.h"
#include "core/protocol/messages/headers.h"
#include "core/protocol/reader.h"
#include "core/protocol/request.h"
#include "sim/scenario/language/scenario.h"

namespace squall::scenarios {
namespace {

constexpr std::size_t framed_request_min = 8;  // API key, version and correlation id
constexpr std::size_t framed_request_max = std::size_t{128} << 20U;
constexpr std::size_t tls_hello_start = 0x1603;   // a handshake record of any TLS version
constexpr std::size_t mechanism_length_max = 20;  // RFC 4422

// `reader` is at the start of the body.
bool is_produce_without_acks(const FramedRequest& request, protocol::Reader& reader) {
  const protocol::ApiInfo& produce = protocol::api_info(protocol::ApiKey::produce);
  if (!request.is(produce.key) || !produce.served().contains(request.version)) return false;
  std::optional<std::string> transactional_id;
  reader.string(transactional_id, request.version >= produce.first_flexible, true);
  return reader.integer<std::int16_t>() == 0 && !reader.failed();
}

}  // namespace

std::string protocol_remedy(const SecuritySpec* security) {
  if (security == nullptr) return "set security.protocol=PLAINTEXT in the client, or add a [security] table to the scenario";
  return fmt::format("set security.protocol={}{} in the client, or change [security] in the scenario", security->protocol,
                     security->uses_sasl() ? " and sasl.mechanism=" + security->mechanism : "");
}

ByteBuffer with_frame_size(ByteView frame) {
  ByteBuffer bytes(protocol::frame_size_bytes + frame.size());
  store_be(bytes.data(), static_cast<std::uint32_t>(frame.size()));
  std::ranges::copy(frame, bytes.data() + protocol::frame_size_bytes);
  return bytes;
}

std::expected<KafkaConversation::RequestPointer, ClientMistake> KafkaConversation::next_request(ByteView& input, Instant now) {
  std::optional<std::size_t> size;  // only in the call that reads it
  const ByteView bytes = requests_.next(input, [&size](const std::uint8_t* /*head*/, std::size_t frame_bytes) {
    size = frame_bytes - protocol::frame_size_bytes;
    return frame_bytes;
  });
  if (size && *size >> 16U == tls_hello_start) {
    return std::unexpected(
        ClientMistake{"it started a TLS handshake, but the brokers do not use TLS", protocol_remedy(security_)});
  }
  if (size && (*size > framed_request_max || (*size < framed_request_min && tokens_left_ == 0))) {
    return std::unexpected(ClientMistake{fmt::format("it sent a request that claims to have {} bytes", *size),
                                         "a broker's port serves only Kafka's protocol; " + protocol_remedy(security_)});
  }
  if (bytes.empty()) return nullptr;
  auto request = std::make_shared<FramedRequest>(
      FramedRequest{.bytes = {bytes.begin(), bytes.end()}, .sent = now, .is_token = tokens_left_ > 0});
  if (request->is_token) {
    --tokens_left_;
  } else {
    read_header(*request);
  }
  if (request->expects_response) unanswered_.push_back(request);
  return request;
}

KafkaConversation::RequestPointer KafkaConversation::match(ByteView response) {
  const auto found = std::ranges::find_if(unanswered_, [response](const RequestPointer& request) {
    return request->is_token ||
           (response.size() >= sizeof(std::int32_t) && request->correlation_id == load_be<std::int32_t>(response.data()));
  });
  if (found == unanswered_.end()) return nullptr;
  RequestPointer request = std::move(*found);
  unanswered_.erase(found);
  follow_login(*request, response);
  return request;
}

void KafkaConversation::read_header(FramedRequest& request) {
  protocol::Reader reader{request.frame()};
  protocol::RequestHeader header;
  const bool has_header = protocol::decode_request_header(reader, header).has_value();
  request.correlation_id = load_be<std::int32_t>(request.frame().data() + 4);
  request.client_id = header.client_id.value_or("");
  if (!has_header) return;
  request.api_key = header.request_api_key;
  request.version = header.request_api_version;
  request.expects_response = !is_produce_without_acks(request, reader);
  if (request.is(protocol::ApiKey::sasl_handshake)) reader.string(mechanism_, false, true);
  if (security_ == nullptr || !security_->uses_sasl() || mechanism_ || request.is(protocol::ApiKey::api_versions)) return;
  mistake_ = {"it sent a request without a SASL login", protocol_remedy(security_)};
}

void KafkaConversation::follow_login(const FramedRequest& request, ByteView response) {
  const bool is_handshake = request.is(protocol::ApiKey::sasl_handshake);
  if (!is_handshake && !request.is(protocol::ApiKey::sasl_authenticate)) return;
  protocol::Reader reader{response};
  protocol::ResponseHeader header;
  if (!decode(reader, protocol::response_header_version(request.api_key, request.version), header)) return;
  const std::string mechanism = printable(mechanism_.value_or("").substr(0, mechanism_length_max));
  if (reader.integer<std::int16_t>() == 0) {  // both responses start with their error code
    if (is_handshake && request.version == 0) tokens_left_ = mechanism.starts_with("SCRAM") ? 2 : 1;
  } else if (security_ == nullptr || !security_->uses_sasl()) {
    mistake_ = {"it started a SASL login, but the brokers do not use SASL", protocol_remedy(security_)};
  } else if (mechanism != security_->mechanism) {
    mistake_ = {fmt::format("it tried to log in with the SASL mechanism {}", mechanism), protocol_remedy(security_)};
  } else if (mechanism == "OAUTHBEARER") {
    mistake_ = {"it sent a token that a broker rejected", "send an unsigned token, such as $KAFKA_OAUTH_TOKEN"};
  } else {
    mistake_ = {"it sent a user name or password that a broker rejected",
                "use $KAFKA_SASL_USERNAME and $KAFKA_SASL_PASSWORD, or declare your own in [[security.user]]"};
  }
}

}  // namespace squall::scenarios
