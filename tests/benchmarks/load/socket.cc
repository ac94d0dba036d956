#include "tests/benchmarks/load/socket.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "tests/benchmarks/load/wire.h"

namespace squall::kafka_load {
namespace {

std::int64_t socket_result(ssize_t result) {
  if (result > 0) return result;
  if (result == 0) fail("the server closed a connection");
  if (errno != EAGAIN && errno != EINTR) fail(std::string{"a connection failed: "} + std::strerror(errno));
  return 0;
}

[[noreturn]] void fail_tls(const std::string& action) {
  const char* reason = ERR_reason_error_string(ERR_get_error());
  fail(action + ": " + (reason != nullptr ? reason : "the connection was closed"));
}

SSL_CTX* create_tls_context(const std::string& ca_file) {
  SSL_CTX* context = SSL_CTX_new(TLS_client_method());
  if (SSL_CTX_load_verify_file(context, ca_file.c_str()) != 1) fail_tls("cannot load " + ca_file);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  // One cipher suite, so that every server does the same work.
  SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
  SSL_CTX_set_ciphersuites(context, "TLS_AES_256_GCM_SHA384");
  SSL_CTX_set_mode(context, SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_default_read_buffer_len(context, 256 << 10);
  return context;
}

}  // namespace

Socket::Socket(std::int64_t port, const std::string& ca_file) : descriptor_{::socket(AF_INET, SOCK_STREAM, 0)} {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (descriptor_ < 0 || ::connect(descriptor_, reinterpret_cast<sockaddr*>(&address), sizeof address) != 0) {
    fail("cannot connect to port " + std::to_string(port) + ": " + std::strerror(errno));
  }
  const int on = 1;
  const timeval timeout{.tv_sec = 120, .tv_usec = 0};
  ::setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  ::setsockopt(descriptor_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  if (ca_file.empty()) return;
  static SSL_CTX* const context = create_tls_context(ca_file);
  tls_ = SSL_new(context);
  SSL_set_fd(tls_, descriptor_);
  if (SSL_connect(tls_) != 1) fail_tls("the TLS handshake failed");
}

Socket::~Socket() {
  SSL_free(tls_);
  ::close(descriptor_);
}

void Socket::set_nonblocking() { ::fcntl(descriptor_, F_SETFL, O_NONBLOCK); }

std::int64_t Socket::tls_result(int result) {
  if (result > 0) return result;
  const int error = SSL_get_error(tls_, result);
  if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) fail_tls("a TLS connection failed");
  return 0;
}

std::int64_t Socket::send(std::string_view bytes, bool more_follows) {
  if (is_tls()) return tls_result(SSL_write(tls_, bytes.data(), static_cast<int>(bytes.size())));
  return socket_result(::send(descriptor_, bytes.data(), bytes.size(), more_follows ? MSG_MORE : 0));
}

std::int64_t Socket::send_file(int file, std::int64_t offset, std::int64_t size) {
  return socket_result(::sendfile(descriptor_, file, &offset, static_cast<std::size_t>(size)));
}

std::int64_t Socket::receive(char* into, std::int64_t size) {
  if (is_tls()) return tls_result(SSL_read(tls_, into, static_cast<int>(size)));
  return socket_result(::recv(descriptor_, into, static_cast<std::size_t>(size), 0));
}

std::int64_t Socket::discard(std::int64_t size) {
  // TCP leaves the buffer untouched under MSG_TRUNC, but sanitizers check that it exists.
  static std::array<char, 1 << 20> unused;
  size = std::min(size, std::ssize(unused));
  if (is_tls()) return receive(unused.data(), size);
  return socket_result(::recv(descriptor_, unused.data(), static_cast<std::size_t>(size), MSG_TRUNC));
}

std::string Socket::receive_exactly(std::int64_t size) {
  std::string bytes(static_cast<std::size_t>(size), '\0');
  for (std::int64_t done = 0; done < size;) {
    const std::int64_t received = receive(bytes.data() + done, size - done);
    if (received == 0) fail("timed out waiting for a response");
    done += received;
  }
  return bytes;
}

std::string Socket::call(std::int16_t api, std::int16_t version, std::string_view body) {
  std::string request;
  Writer{request}.request(api, version, 0, std::ssize(body)).raw(body);
  for (std::string_view rest = request; !rest.empty();) rest.remove_prefix(static_cast<std::size_t>(send(rest, false)));
  const std::int32_t size = Reader{receive_exactly(4)}.int32();
  if (size < 4 || size > 100'000'000) fail("the server does not speak Kafka's protocol; a TLS listener needs --ca-file");
  return receive_exactly(size).substr(4);
}

}  // namespace squall::kafka_load
