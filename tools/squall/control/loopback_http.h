// JSON over HTTP on 127.0.0.1, for the control API and `squall ctl`. Only loopback_http.cc includes the HTTP library.
#pragma once

#include <cstddef>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace squall::scenarios {

struct HttpCall {
  std::string method;
  std::string path;
  std::string body{};
};

struct HttpReply {
  int status = 200;
  std::string body;  // JSON
};

// A reply with the body {"error": message}.
[[nodiscard]] HttpReply http_error(int status, std::string_view message);

// Rejects what a web page could send: a request with an Origin or a foreign Host, and a POST that is not declared as JSON.
class LoopbackHttpServer {
 public:
  static constexpr std::size_t body_bytes_max = std::size_t{64} << 10;
  // Called on the server's own threads, several at a time. They block all signals.
  using Handler = std::function<HttpReply(const HttpCall&)>;

  LoopbackHttpServer();
  // Waits for the requests in flight.
  ~LoopbackHttpServer();
  LoopbackHttpServer(const LoopbackHttpServer&) = delete;
  LoopbackHttpServer& operator=(const LoopbackHttpServer&) = delete;

  // Listens on a free port and returns the URL. Call it once.
  [[nodiscard]] std::expected<std::string, std::string> start(Handler handler);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// The port of a URL such as `LoopbackHttpServer::start` returns. Empty for any other, including one on another host.
[[nodiscard]] std::optional<int> loopback_port(std::string_view url);
// Sends one request. The error is one line for the user.
[[nodiscard]] std::expected<HttpReply, std::string> call_loopback(int port, const HttpCall& call);

}  // namespace squall::scenarios
