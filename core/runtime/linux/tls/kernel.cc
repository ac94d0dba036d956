#include "core/runtime/linux/tls/kernel.h"

#include <linux/tls.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/hmac.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <string>

#include "core/runtime/linux/tls/openssl.h"

namespace squall::runtime {
namespace {

// HKDF-Expand-Label with an empty context. One HMAC block is enough for a key or an IV.
bool expand_tls_label(const EVP_MD* hash, ByteView secret, std::string_view label, MutableBytes into) {
  std::string message{'\0', static_cast<char>(into.size()), static_cast<char>(label.size())};
  message.append(label).append({'\0', '\1'});
  std::array<std::uint8_t, EVP_MAX_MD_SIZE> block{};
  const bool done = HMAC(hash, secret.data(), static_cast<int>(secret.size()), as_bytes(message).data(), message.size(),
                         block.data(), nullptr) != nullptr;
  std::copy_n(block.begin(), into.size(), into.begin());
  OPENSSL_cleanse(block.data(), block.size());
  return done;
}

template <class Info>
std::optional<ByteBuffer> kernel_gcm_parameters(std::uint16_t cipher, const EVP_MD* hash, ByteView secret) {
  if (secret.size() != static_cast<std::size_t>(EVP_MD_get_size(hash))) return std::nullopt;
  Info info{};  // the record sequence number is 0
  info.info.version = TLS_1_3_VERSION;
  info.info.cipher_type = cipher;
  std::array<std::uint8_t, sizeof info.salt + sizeof info.iv> nonce{};
  if (!expand_tls_label(hash, secret, "tls13 key", info.key) || !expand_tls_label(hash, secret, "tls13 iv", nonce))
    return std::nullopt;
  std::memcpy(info.salt, nonce.data(), sizeof info.salt);
  std::memcpy(info.iv, nonce.data() + sizeof info.salt, sizeof info.iv);
  ByteBuffer bytes(sizeof info);
  std::memcpy(bytes.data(), &info, sizeof info);
  OPENSSL_cleanse(&info, sizeof info);
  return bytes;
}

}  // namespace

std::optional<ByteBuffer> kernel_tls_parameters(std::string_view cipher_suite, ByteView secret) {
  if (cipher_suite == "TLS_AES_128_GCM_SHA256") {
    return kernel_gcm_parameters<tls12_crypto_info_aes_gcm_128>(TLS_CIPHER_AES_GCM_128, EVP_sha256(), secret);
  }
  if (cipher_suite == "TLS_AES_256_GCM_SHA384") {
    return kernel_gcm_parameters<tls12_crypto_info_aes_gcm_256>(TLS_CIPHER_AES_GCM_256, EVP_sha384(), secret);
  }
  return std::nullopt;
}

bool start_kernel_tls(int socket, std::string_view cipher_suite, ByteView secret) {
  // For a privileged process, each attempt without the module runs modprobe and blocks the logic thread.
  static std::atomic<bool> module_is_missing{false};
  auto parameters = module_is_missing ? std::nullopt : kernel_tls_parameters(cipher_suite, secret);
  if (!parameters) return false;
  const bool attached = setsockopt(socket, IPPROTO_TCP, TCP_ULP, "tls", sizeof "tls") == 0;
  if (!attached && errno == ENOENT) module_is_missing = true;
  const bool started =
      attached && setsockopt(socket, SOL_TLS, TLS_TX, parameters->data(), static_cast<socklen_t>(parameters->size())) == 0;
  OPENSSL_cleanse(parameters->data(), parameters->size());
  return started;
}

}  // namespace squall::runtime
