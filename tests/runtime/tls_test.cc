// The data path of TLS on the Linux runtime. tests/security/tls_test.py covers stores, certificates and other TLS libraries.
#include <gtest/gtest.h>
#include <linux/tls.h>
#include <openssl/pem.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <functional>
#include <string>
#include <utility>

#include "core/runtime/deadline.h"
#include "core/runtime/linux/linux_world.h"
#include "core/runtime/linux/tls/credentials.h"
#include "core/runtime/linux/tls/kernel.h"
#include "core/runtime/linux/tls/session.h"
#include "core/runtime/task.h"
#include "tests/runtime/scratch_dir.h"
#include "tests/runtime/thread_limits.h"

// OpenSSL is not instrumented, so ThreadSanitizer sees its calls to memcpy but not the atomics that order them.
// NOLINTNEXTLINE(bugprone-reserved-identifier)
extern "C" const char* __tsan_default_suppressions() { return "race:libcrypto.so\n"; }

namespace squall::runtime {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// A self-signed certificate for "localhost", which both sides present and trust.
TlsSettings self_signed_settings() {
  const PrivateKeyPtr key{EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256")};
  const CertificatePtr certificate{X509_new()};
  X509_NAME* const name = X509_get_subject_name(certificate.get());
  X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC, as_bytes("localhost").data(), -1, -1, 0);
  X509_set_issuer_name(certificate.get(), name);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), -3600);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 3600);
  X509_set_pubkey(certificate.get(), key.get());
  X509_sign(certificate.get(), key.get(), EVP_sha256());
  const OpenSslPtr<BIO, BIO_free> out{BIO_new(BIO_s_mem())};
  PEM_write_bio_PrivateKey(out.get(), key.get(), nullptr, nullptr, 0, nullptr, nullptr);
  PEM_write_bio_X509(out.get(), certificate.get());
  std::string text(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), text.data(), static_cast<int>(text.size()));
  const TlsStore store{.origin = "test", .content = text};
  return {.key_store = store, .trust_store = store, .client_auth = ClientAuth::required};
}

class LinuxTlsTest : public testing::Test {
 protected:
  void SetUp() override { world_.set_thread_limits(test_thread_limits()); }

  void with_sockets(const std::function<void()>& body) {
    world_.run([&] {
      context_.replace(world_.load_tls(settings_).value());
      const auto listener = world_.listen({.host = "127.0.0.1", .port = 0}).value();
      client_ = world_.connect(listener->local(), deadline_in(world_, seconds{60})).value();
      server_ = listener->accept().value();
      body();
      client_.reset();
      server_.reset();
    });
  }
  void with_tls(const std::function<void()>& body) {
    with_sockets([&] {
      auto accepting = start_task(world_, "accept", [&] { return context_.accept(server_, end_of_time); });
      ASSERT_EQ(context_.connect(client_, "localhost", end_of_time).value().subject, "CN=localhost");
      ASSERT_EQ(accepting.join().value().value().subject, "CN=localhost");
      body();
    });
  }

  [[nodiscard]] ByteBuffer random_bytes(std::size_t size) {
    ByteBuffer bytes(size);
    random_.fill(bytes);
    return bytes;
  }
  // From one byte to a megabyte, and often near a record's length.
  [[nodiscard]] std::size_t random_size() {
    if (random_.chance(1, 3)) return ((1 + random_.below(4)) * tls_record_bytes_max) + random_.below(2048) - 512;
    const std::uint64_t bits = random_.below(21);
    return 1 + random_.below(std::uint64_t{1} << bits);
  }
  // Some reads time out, as those of a connection with pipelined requests do.
  [[nodiscard]] ByteBuffer read_to_end(Connection& connection, bool with_timeouts) {
    ByteBuffer all;
    while (true) {
      ByteBuffer part(random_size());
      if (with_timeouts) connection.set_deadline(random_.chance(1, 2) ? world_.now() : end_of_time);
      const auto count = connection.read(part);
      if (!count && count.error() == IoError::timed_out) continue;
      EXPECT_TRUE(count.has_value()) << connection.tls_failure();
      if (count.value_or(0) == 0) return all;
      part.resize(*count);
      all.insert(all.end(), part.begin(), part.end());
    }
  }
  // Mixes single buffers, several buffers and ranges of `file`, which holds `bytes`.
  void write_in_pieces(Connection& connection, ByteView bytes, File& file) {
    for (std::size_t at = 0; at < bytes.size();) {
      const ByteView piece = bytes.subspan(at, std::min(random_size(), bytes.size() - at));
      const std::array halves{piece.first(piece.size() / 2), piece.subspan(piece.size() / 2)};
      const More more = random_.chance(1, 2) ? More::yes : More::no;
      const std::uint64_t way = random_.below(3);
      at += (way == 0   ? connection.send_file(file, at, piece.size(), more)
             : way == 1 ? connection.writev(halves, more)
                        : connection.writev({&piece, 1}, more))
                .value();
    }
    EXPECT_TRUE(connection.end_writing().has_value());
  }
  void expect_both_directions_to_carry_everything() {
    with_tls([&] {
      const ByteBuffer sent = random_bytes(std::size_t{6} << 20U);
      const auto file = world_.open(directory_ / "file", OpenMode::create).value();
      ASSERT_TRUE(pwrite_all(*file, sent, 0).has_value());
      auto up = start_task(world_, "up", [&] { write_in_pieces(*client_, sent, *file); });
      auto down = start_task(world_, "down", [&] { write_in_pieces(*server_, sent, *file); });
      auto received = start_task(world_, "receive", [&] { return read_to_end(*server_, false); });
      EXPECT_TRUE(read_to_end(*client_, false) == sent);
      EXPECT_TRUE(received.join() == sent);
    });
  }

  ScratchDir directory_;
  LinuxWorld world_{LinuxOptions{.seed = 1, .least_level = EventLevel::off}};
  Random random_{7};
  TlsSettings settings_ = self_signed_settings();
  TlsContext context_;
  std::unique_ptr<Connection> client_;
  std::unique_ptr<Connection> server_;
};

// Without key updates, the connection would end after 1 MiB of the 6 MiB.
TEST_F(LinuxTlsTest, KeysAreUpdatedWhileBothDirectionsCarryData) {
  settings_.key_update_bytes = std::uint64_t{512} * 1024;
  expect_both_directions_to_carry_everything();
}

TEST_F(LinuxTlsTest, Tls12ConnectionEndsAtTheLimitOfItsKey) {
  settings_.tls_1_3 = false;
  settings_.key_update_bytes = 1000;
  with_tls([&] {
    EXPECT_TRUE(write_all(*client_, random_bytes(1900)).has_value());
    EXPECT_FALSE(write_all(*client_, random_bytes(101)).has_value());
    EXPECT_TRUE(client_->tls_failure().contains("usage limit"));
  });
}

TEST_F(LinuxTlsTest, CarriesBytesAndFilesInBothDirectionsAtOnce) { expect_both_directions_to_carry_everything(); }

TEST_F(LinuxTlsTest, CarriesThemWithTls12AndCbc) {
  settings_.cipher_suites = {"TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256"};
  expect_both_directions_to_carry_everything();
}

// Without the kernel's tls module, this tests the fallback.
TEST_F(LinuxTlsTest, CarriesThemWhenTheKernelMayEncrypt) {
  settings_.use_kernel = true;
  expect_both_directions_to_carry_everything();
}

TEST_F(LinuxTlsTest, TimeoutsLoseAndRepeatNothing) {
  with_tls([&] {
    const ByteBuffer sent = random_bytes(std::size_t{16} << 20U);
    ByteView rest = sent;
    server_->set_deadline(world_.now());
    Result<std::size_t> taken = 0;
    while (taken && !rest.empty()) {
      taken = server_->writev({&rest, 1});
      rest = rest.subspan(taken.value_or(0));
    }
    ASSERT_FALSE(taken.has_value()) << "the socket's buffers are smaller than this";
    EXPECT_EQ(taken.error(), IoError::timed_out);
    auto received = start_task(world_, "receive", [&] { return read_to_end(*client_, true); });
    server_->set_deadline(end_of_time);
    EXPECT_TRUE(write_all(*server_, rest).has_value());
    server_->close();
    EXPECT_TRUE(received.join() == sent);
  });
}

TEST_F(LinuxTlsTest, FileTransferContinuesAfterAFullSocketAndStopsAtTheEndOfTheFile) {
  with_tls([&] {
    const ByteBuffer sent = random_bytes((std::size_t{16} << 20U) + 7);
    const auto file = world_.open(directory_ / "file", OpenMode::create).value();
    ASSERT_TRUE(pwrite_all(*file, sent, 0).has_value());
    std::size_t at = 0;
    const auto send_rest = [&] {
      while (true) {
        const auto taken = server_->send_file(*file, at, sent.size());
        if (taken.value_or(0) == 0) return taken;
        at += *taken;
      }
    };
    server_->set_deadline(world_.now());
    EXPECT_EQ(send_rest(), std::unexpected{IoError::timed_out});
    auto received = start_task(world_, "receive", [&] { return read_to_end(*client_, false); });
    server_->set_deadline(end_of_time);
    EXPECT_EQ(send_rest(), 0U);
    EXPECT_TRUE(server_->end_writing().has_value());
    EXPECT_TRUE(received.join() == sent);
  });
}

TEST_F(LinuxTlsTest, ForgedRecordFailsTheConnection) {
  with_sockets([&] {
    Connection& socket = *client_;
    auto accepting = start_task(world_, "accept", [&] { return context_.accept(server_, end_of_time); });
    ASSERT_TRUE(context_.connect(client_, "localhost", end_of_time).has_value());
    ASSERT_TRUE(accepting.join().value().has_value());
    ByteBuffer record{0x17, 3, 3, 0, 40};
    record.resize(45);
    ASSERT_TRUE(write_all(socket, record).has_value());
    EXPECT_EQ(server_->read(record), std::unexpected{IoError::connection_reset});
    EXPECT_NE(server_->tls_failure(), "");
    EXPECT_FALSE(write_all(*server_, record).has_value());
  });
}

TEST_F(LinuxTlsTest, HandshakeEndsAtItsDeadlineOrWhenTheConnectionIsClosed) {
  with_sockets([&] {
    EXPECT_EQ(context_.accept(server_, deadline_in(world_, milliseconds{10})).error().failure, TlsFailure::timed_out);
    auto connecting = start_task(world_, "connect", [&] { return context_.connect(client_, "localhost", end_of_time); });
    world_.yield();
    client_->close();
    EXPECT_EQ(connecting.join().value().error().failure, TlsFailure::closed);
  });
}

// OpenSSL's own limit is on messages. One-byte records make a small message take six times its length.
TEST_F(LinuxTlsTest, HandshakeHasASizeLimit) {
  with_sockets([&] {
    ByteBuffer records{0x16, 3, 1, 0, 4, 1, 0, 0xF0, 0};
    while (records.size() <= tls_handshake_bytes_max) records.insert(records.end(), {0x16, 3, 1, 0, 1, 0});
    auto writing = start_task(world_, "write", [&] { return write_all(*client_, records); });
    EXPECT_EQ(context_.accept(server_, end_of_time).error().failure, TlsFailure::too_large);
  });
}

TEST_F(LinuxTlsTest, OnlyTheCertificatesHostIsAccepted) {
  for (const char* host : {"other", "127.0.0.1", "", ".localhost"}) {
    with_sockets([&] {
      auto accepting = start_task(world_, "accept", [&] { return context_.accept(server_, end_of_time); });
      EXPECT_EQ(context_.connect(client_, host, end_of_time).error().failure, TlsFailure::wrong_host) << host;
    });
  }
}

// Encrypts the first record as the kernel does, from the parameters that it would get.
template <class Info>
ByteBuffer first_kernel_record(ByteView parameters, const EVP_CIPHER* cipher, std::string text) {
  constexpr int tag_bytes = 16;
  Info info{};
  std::memcpy(&info, parameters.data(), sizeof info);
  ByteBuffer nonce(sizeof info.salt + sizeof info.iv);
  std::ranges::copy(info.iv, std::ranges::copy(info.salt, nonce.begin()).out);
  text += '\x17';
  ByteBuffer record{0x17, 3, 3, 0, static_cast<std::uint8_t>(text.size() + tag_bytes)};
  record.resize(5 + text.size() + tag_bytes);
  const OpenSslPtr<EVP_CIPHER_CTX, EVP_CIPHER_CTX_free> context{EVP_CIPHER_CTX_new()};
  int count = 0;
  EVP_EncryptInit(context.get(), cipher, info.key, nonce.data());
  EVP_EncryptUpdate(context.get(), nullptr, &count, record.data(), 5);
  EVP_EncryptUpdate(context.get(), &record[5], &count, as_bytes(text).data(), static_cast<int>(text.size()));
  EVP_EncryptFinal(context.get(), nullptr, &count);
  EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_GET_TAG, tag_bytes, &record[5 + text.size()]);
  return record;
}

TEST(KernelTls, ClientDecryptsWhatTheKernelsParametersEncrypt) {
  for (const std::string suite : {"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384"}) {
    TlsSettings settings = self_signed_settings();
    settings.cipher_suites = {suite};
    const OpenSslContext loaded = create_openssl_context(settings).value();
    TlsSession client{*loaded.context, "localhost", true};
    TlsSession server{*loaded.context, std::nullopt, false};
    server.keep_server_secret();
    ByteBuffer flight;
    for (TlsSession* session : {&client, &server, &client, &server}) {
      session->input = flight;
      ASSERT_NE(session->shake_hands(), TlsSession::State::failed);
      flight = std::exchange(session->output, {});
    }
    EXPECT_TRUE(flight.empty()) << "a session ticket would take the first sequence number";
    const ByteBuffer parameters = kernel_tls_parameters(suite, server.server_secret()).value();
    flight = suite.contains("128") ? first_kernel_record<tls12_crypto_info_aes_gcm_128>(parameters, EVP_aes_128_gcm(), "hello")
                                   : first_kernel_record<tls12_crypto_info_aes_gcm_256>(parameters, EVP_aes_256_gcm(), "hello");
    client.input = flight;
    ByteBuffer plain(100);
    std::size_t count = 0;
    EXPECT_EQ(client.decrypt(plain, count), TlsSession::State::needs_input);
    EXPECT_EQ(as_text(ByteView{plain}.first(count)), "hello");
    EXPECT_FALSE(kernel_tls_parameters("TLS_CHACHA20_POLY1305_SHA256", server.server_secret()).has_value());
  }
}

}  // namespace
}  // namespace squall::runtime
