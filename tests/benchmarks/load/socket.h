// A TCP or TLS connection to a port on 127.0.0.1. Any failure, and a close by the peer, fails the program.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

struct ssl_st;

namespace squall::kafka_load {

class Socket {
 public:
  // Blocking until `set_nonblocking`. With a `ca_file`, it uses TLS and verifies the server's certificate.
  Socket(std::int64_t port, const std::string& ca_file);
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  void set_nonblocking();
  [[nodiscard]] int descriptor() const { return descriptor_; }
  [[nodiscard]] bool is_tls() const { return tls_ != nullptr; }

  // These return the bytes transferred, or 0 if the call would block.
  std::int64_t send(std::string_view bytes, bool more_follows);
  std::int64_t send_file(int file, std::int64_t offset, std::int64_t size);  // not with TLS
  std::int64_t receive(char* into, std::int64_t size);
  // Without TLS, the kernel drops the bytes without copying them.
  std::int64_t discard(std::int64_t size);

  // Blocking: sends a request and returns the response after its correlation id.
  std::string call(std::int16_t api, std::int16_t version, std::string_view body);

 private:
  std::int64_t tls_result(int result);
  std::string receive_exactly(std::int64_t size);

  int descriptor_;
  ssl_st* tls_ = nullptr;
};

}  // namespace squall::kafka_load
