// Splits the bytes of a real client into Kafka requests, and pairs them with the broker's responses.
//
// The broker judges whether a request is valid. This class only explains wrong security settings to the user.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/time.h"
#include "core/protocol/api.h"
#include "core/protocol/frame_splitter.h"

namespace squall::scenarios {

struct SecuritySpec;

// A reason why a client cannot use the cluster.
struct ClientMistake {
  std::string what;  // a sentence about "it"
  std::string remedy;

  [[nodiscard]] std::string warning() const { return "a client was rejected: " + what + "; " + remedy; }
};

// "set security.protocol=SASL_SSL and sasl.mechanism=PLAIN, ...". `security` is null for a cluster without a [security] table.
[[nodiscard]] std::string protocol_remedy(const SecuritySpec* security);
[[nodiscard]] ByteBuffer with_frame_size(ByteView frame);

struct FramedRequest {
  ByteBuffer bytes;  // with the size
  Instant sent{};
  bool is_token = false;      // after SaslHandshake v0, a SASL message without a header
  std::int16_t api_key = -1;  // -1 without a valid header
  std::int16_t version = 0;
  std::int32_t correlation_id = 0;
  std::string client_id{};
  bool expects_response = true;

  [[nodiscard]] ByteView frame() const { return ByteView{bytes}.subspan(protocol::frame_size_bytes); }
  [[nodiscard]] bool is(protocol::ApiKey key) const { return api_key == std::to_underlying(key); }
};

class KafkaConversation {
 public:
  using RequestPointer = std::shared_ptr<const FramedRequest>;

  // `security` may be null, and must outlive it.
  explicit KafkaConversation(const SecuritySpec* security) : security_{security} {}

  // Consumes `input` up to the end of a request. Null if it ends first. After an error the connection must be closed.
  [[nodiscard]] std::expected<RequestPointer, ClientMistake> next_request(ByteView& input, Instant now);
  // The request that `response`, a frame without its size, answers. Null if there is none.
  [[nodiscard]] RequestPointer match(ByteView response);
  [[nodiscard]] const std::deque<RequestPointer>& unanswered() const { return unanswered_; }
  // Why the broker rejects this client, if the last request or response has shown it.
  [[nodiscard]] std::optional<ClientMistake> take_mistake() { return std::exchange(mistake_, std::nullopt); }

 private:
  void read_header(FramedRequest& request);
  void follow_login(const FramedRequest& request, ByteView response);

  const SecuritySpec* security_;
  protocol::FrameSplitter requests_;
  std::deque<RequestPointer> unanswered_;
  std::optional<std::string> mechanism_;  // of its SaslHandshake
  int tokens_left_ = 0;
  std::optional<ClientMistake> mistake_;
};

}  // namespace squall::scenarios
