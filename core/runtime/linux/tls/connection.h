// A Connection that encrypts, on top of another one. Handshakes and large transfers run on the network threads.
//
// Writes are collected and encrypted in batches, so a response of many pieces takes one system call for each batch. A write
// that fails with timed_out may have sent a part of its bytes: the next write must start with the same bytes. A read that times
// out loses nothing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/runtime/io.h"
#include "core/runtime/linux/core.h"
#include "core/runtime/linux/tls/revocation.h"
#include "core/runtime/linux/tls/session.h"
#include "core/runtime/mutex.h"
#include "core/runtime/world.h"

namespace squall::runtime {

// Batch buffers that connections borrow while they write, so that an idle connection holds none. Logic thread only.
struct TlsSpareBuffers {
  std::vector<ByteBuffer> plain;
  std::vector<ByteBuffer> records;
};

class TlsConnection final : public Connection {
 public:
  TlsConnection(World& world, Core& core, std::shared_ptr<TlsSpareBuffers> spare, std::unique_ptr<TlsSession> session,
                std::uint64_t key_update_bytes);

  // May wait. After a success, call `adopt` with the same connection. `revocation` may be null.
  [[nodiscard]] TlsHandshake shake_hands(Connection& socket, RevocationChecker* revocation);
  // Returns whether the kernel encrypts. It is asked if the session has kept its secret.
  bool adopt(std::unique_ptr<Connection> socket, std::string_view cipher_suite);

  Result<std::size_t> read(MutableBytes into) override;
  Result<std::size_t> writev(std::span<const ByteView> from, More more) override;
  Result<std::size_t> send_file(File& file, std::uint64_t at, std::uint64_t length, More more) override;
  void set_deadline(Instant deadline) override { socket_->set_deadline(deadline); }
  Result<void> end_writing() override;
  void close() override;
  [[nodiscard]] Endpoint peer() const override { return socket_->peer(); }
  [[nodiscard]] std::string tls_failure() const override { return failure_; }

 private:
  [[nodiscard]] TlsError fail_handshake(Connection& socket);
  [[nodiscard]] std::size_t decrypt(MutableBytes into);
  [[nodiscard]] MutableBytes batch_room();
  [[nodiscard]] Result<std::size_t> finish_write(std::uint64_t offered, More more);
  [[nodiscard]] Result<void> encrypt(ByteView plain);
  void reserve_records();
  [[nodiscard]] Result<void> send_cached(File& file, std::uint64_t at, std::size_t bytes);
  [[nodiscard]] std::size_t send_pieces(int file, int socket, std::uint64_t at, std::size_t bytes);
  // Counts a write against the sending key. Fails the connection once the key is used up.
  [[nodiscard]] Result<std::size_t> count_key_use(Result<std::size_t> written);
  [[nodiscard]] Result<void> flush(More more);
  [[nodiscard]] Result<void> send_records(More more);
  [[nodiscard]] MutableBytes small_input() const;
  [[nodiscard]] int descriptor() const;
  void fail(std::string why);

  World& world_;
  Core& core_;
  std::shared_ptr<TlsSpareBuffers> spare_;
  std::unique_ptr<TlsSession> session_;
  std::unique_ptr<Connection> socket_;
  Mutex session_turn_;  // the reader and the writer may both wait for a thread

  std::unique_ptr<std::uint8_t[]> input_;
  ByteView unread_;  // ciphertext that the session has not taken
  TlsSession::State input_state_ = TlsSession::State::ready;

  ByteBuffer batch_;  // its first `batched_` bytes are plaintext that has been taken
  std::size_t batched_ = 0;
  ByteBuffer records_;  // ciphertext, of which `records_sent_` bytes are sent
  std::size_t records_sent_ = 0;
  std::size_t unreported_ = 0;  // bytes taken by a write that has not returned their count

  std::uint64_t key_update_bytes_;
  std::uint64_t bytes_under_key_ = 0;
  bool kernel_encrypts_ = false;
  bool writing_ended_ = false;
  bool closed_ = false;
  std::string failure_;
};

}  // namespace squall::runtime
