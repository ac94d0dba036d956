#include "core/runtime/linux/tls/connection.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include <algorithm>
#include <chrono>
#include <mutex>
#include <utility>

#include "core/base/assert.h"
#include "core/runtime/linux/file.h"
#include "core/runtime/linux/socket.h"
#include "core/runtime/linux/tls/kernel.h"

namespace squall::runtime {
namespace {

using SessionState = TlsSession::State;

// Plaintext and ciphertext of one batch fit in a core's L2 cache together.
constexpr std::size_t tls_batch_bytes = 16 * tls_record_bytes_max;
constexpr std::size_t tls_piece_bytes = tls_batch_bytes / 2;
constexpr std::uint64_t tls_task_bytes_max = std::uint64_t{1} << 20U;
constexpr std::size_t tls_spare_buffers_max = 32;
// Two records. Only the pages that are used take memory.
constexpr std::size_t tls_small_input_bytes = (2 * tls_record_bytes_max) + 1024;
// A large read receives ciphertext into the caller's buffer, this far from its start. The plaintext can then never overtake
// it, even with a record that the session holds from the previous read.
constexpr std::size_t tls_input_offset = tls_record_bytes_max;

constexpr Duration tls_handshake_step_time = std::chrono::milliseconds{1};
Duration tls_cipher_time(std::size_t bytes) { return Duration{static_cast<std::int64_t>(bytes / 3)}; }

ByteBuffer borrow_tls_buffer(std::vector<ByteBuffer>& spare) {
  if (spare.empty()) return {};
  ByteBuffer buffer = std::move(spare.back());
  spare.pop_back();
  return buffer;
}

void return_tls_buffer(std::vector<ByteBuffer>& spare, ByteBuffer& buffer) {
  if (buffer.capacity() > 0 && spare.size() < tls_spare_buffers_max) spare.push_back(std::move(buffer));
  buffer = ByteBuffer{};
}

TlsError handshake_io_error(IoError error) {
  if (error == IoError::timed_out) return {TlsFailure::timed_out, "the TLS handshake timed out"};
  return {TlsFailure::closed, "the connection closed during the TLS handshake; does the peer use TLS on this port?"};
}

}  // namespace

TlsConnection::TlsConnection(World& world, Core& core, std::shared_ptr<TlsSpareBuffers> spare,
                             std::unique_ptr<TlsSession> session, std::uint64_t key_update_bytes)
    : world_{world},
      core_{core},
      spare_{std::move(spare)},
      session_{std::move(session)},
      session_turn_{world},
      input_{std::make_unique_for_overwrite<std::uint8_t[]>(tls_small_input_bytes)},
      key_update_bytes_{key_update_bytes} {}

MutableBytes TlsConnection::small_input() const { return {input_.get(), tls_small_input_bytes}; }

// -1 if the connection below is closed, or is a wrapper.
int TlsConnection::descriptor() const {
  const auto* const socket = dynamic_cast<const LinuxConnection*>(socket_.get());
  return socket == nullptr ? -1 : socket->descriptor();
}

// ---- handshake ----

TlsHandshake TlsConnection::shake_hands(Connection& socket, RevocationChecker* revocation) {
  std::size_t received = 0;
  while (true) {
    const SessionState state = core_.threads.on_network(tls_handshake_step_time, [&] { return session_->shake_hands(); });
    if (state == SessionState::failed) return std::unexpected{fail_handshake(socket)};
    if (state == SessionState::ended) return std::unexpected{handshake_io_error(IoError::connection_reset)};
    // This may wait for a download, which OpenSSL's verification callback cannot do in a server.
    if (state == SessionState::ready && revocation != nullptr && session_->peer().subject) {
      if (auto error = revocation->check(session_->verified_chain())) return std::unexpected{*std::move(error)};
    }
    if (!session_->output.empty()) {
      if (const auto sent = write_all(socket, std::exchange(session_->output, {})); !sent)
        return std::unexpected{handshake_io_error(sent.error())};
    }
    if (state == SessionState::ready) {
      unread_ = std::exchange(session_->input, {});
      return session_->peer();
    }
    if (received >= tls_handshake_bytes_max) {
      return std::unexpected{
          TlsError{TlsFailure::too_large, fmt::format("the TLS handshake exceeds {} bytes", tls_handshake_bytes_max)}};
    }
    const auto got = socket.read(small_input().first(std::min(tls_small_input_bytes, tls_handshake_bytes_max - received)));
    if (got.value_or(0) == 0) return std::unexpected{handshake_io_error(got ? IoError::connection_reset : got.error())};
    received += *got;
    session_->input = small_input().first(*got);
  }
}

// Closing a socket with unread bytes resets it, and the peer's next write would fail before it has read the alert.
TlsError TlsConnection::fail_handshake(Connection& socket) {
  constexpr Duration linger = std::chrono::milliseconds{200};
  if (!session_->output.empty() && write_all(socket, session_->output) && socket.end_writing()) {
    socket.set_deadline(world_.now() + linger);
    for (std::size_t drained = 0; drained < tls_handshake_bytes_max;) {
      const std::size_t got = socket.read(small_input()).value_or(0);
      if (got == 0) break;
      drained += got;
    }
  }
  return session_->error().value();
}

bool TlsConnection::adopt(std::unique_ptr<Connection> socket, std::string_view cipher_suite) {
  socket_ = std::move(socket);
  // Invariant: the session has sent nothing since its Finished message, because session tickets are disabled.
  kernel_encrypts_ =
      !session_->server_secret().empty() && start_kernel_tls(descriptor(), cipher_suite, session_->server_secret());
  return kernel_encrypts_;
}

void TlsConnection::fail(std::string why) {
  if (failure_.empty()) failure_ = std::move(why);
  input_state_ = SessionState::failed;
}

// ---- reading ----

std::size_t TlsConnection::decrypt(MutableBytes into) {
  // Stays so if the fiber is cancelled here: the input may be in a buffer that the caller then frees.
  input_state_ = SessionState::failed;
  const std::scoped_lock turn{session_turn_};
  std::size_t count = 0;
  const Duration estimate = tls_cipher_time(std::min(into.size(), unread_.size()));
  input_state_ = core_.threads.on_network(estimate, [&] {
    session_->input = unread_;
    const SessionState state = session_->decrypt(into, count);
    unread_ = std::exchange(session_->input, {});  // a write must not see it
    return state;
  });
  if (const auto& error = session_->error()) fail(error->message);
  if (kernel_encrypts_ && session_->owes_reply()) fail("the peer requested a new key, which kernel TLS cannot switch to");
  return count;
}

Result<std::size_t> TlsConnection::read(MutableBytes into) {
  while (!closed_) {
    if (input_state_ == SessionState::failed) return std::unexpected{IoError::connection_reset};
    if (input_state_ == SessionState::ended || into.empty()) return std::size_t{0};
    if (input_state_ == SessionState::needs_input) {
      const bool is_large = into.size() > tls_input_offset + tls_small_input_bytes;
      const MutableBytes room = is_large ? into.subspan(tls_input_offset) : small_input();
      const auto got = socket_->read(room.first(std::min(room.size(), 2 * tls_batch_bytes)));
      // Most Kafka clients close without close_notify. Frames have a length, so truncation is noticed above.
      if (got.value_or(0) == 0) return got;
      unread_ = room.first(*got);
      if (is_large) {
        const std::size_t count = decrypt(into);
        SQUALL_ASSERT(input_state_ != SessionState::ready, "no ciphertext stays in the caller's buffer");
        if (count > 0) return count;
        continue;
      }
    }
    if (const std::size_t count = decrypt(into); count > 0) return count;
  }
  return std::unexpected{IoError::closed};
}

// ---- writing ----

MutableBytes TlsConnection::batch_room() {
  if (batch_.empty()) batch_ = borrow_tls_buffer(spare_->plain);
  batch_.resize(tls_batch_bytes);
  return MutableBytes{batch_}.subspan(batched_);
}

Result<std::size_t> TlsConnection::writev(std::span<const ByteView> from, More more) {
  if (kernel_encrypts_) return count_key_use(socket_->writev(from, more));
  if (closed_ || writing_ended_) return std::unexpected{IoError::closed};
  std::size_t offered = 0;
  for (const ByteView piece : from) offered += piece.size();
  if (unreported_ > 0 || offered == 0) return finish_write(offered, more);
  // A whole message, or a large piece, needs no copy into the batch.
  const bool stands_alone = from.front().size() >= tls_batch_bytes || (from.front().size() == offered && more == More::no);
  if (batched_ == 0 && stands_alone) {
    const ByteView plain = from.front().first(std::min(from.front().size(), tls_batch_bytes));
    if (const auto done = encrypt(plain); !done) return std::unexpected{done.error()};
    unreported_ = plain.size();
    return finish_write(offered, more);
  }
  for (const ByteView piece : from) {
    const MutableBytes room = batch_room();
    const ByteView taken = piece.first(std::min(piece.size(), room.size()));
    std::ranges::copy(taken, room.begin());
    batched_ += taken.size();
    unreported_ += taken.size();
  }
  return finish_write(offered, more);
}

Result<std::size_t> TlsConnection::send_file(File& file, std::uint64_t at, std::uint64_t length, More more) {
  if (kernel_encrypts_) return count_key_use(socket_->send_file(file, at, length, more));
  if (closed_ || writing_ended_) return std::unexpected{IoError::closed};
  if (unreported_ == 0 && length >= tls_piece_bytes) {
    if (const auto sent = send_cached(file, at, std::min(length, tls_task_bytes_max)); !sent)
      return std::unexpected{sent.error()};
  }
  if (unreported_ == 0 && length > 0) {
    const MutableBytes room = batch_room();
    const auto got = file.pread(room.first(std::min<std::uint64_t>(room.size(), length)), at);
    if (got.value_or(0) == 0) return got;
    batched_ += *got;
    unreported_ = *got;
  }
  return finish_write(length, more);
}

// One task reads, encrypts and sends, so the bytes stay in its core's cache. It may take only some bytes or none. The caller's
// next steps do all the waiting and key updates, and find the I/O errors.
Result<void> TlsConnection::send_cached(File& file, std::uint64_t at, std::size_t bytes) {
  auto* const source = dynamic_cast<LinuxFile*>(&file);
  auto* const socket = dynamic_cast<LinuxConnection*>(socket_.get());
  const std::size_t batched = batched_;
  if (source == nullptr || socket == nullptr || !records_.empty() || batched >= tls_piece_bytes ||
      bytes_under_key_ + batched + bytes >= key_update_bytes_) {
    return {};
  }
  const std::scoped_lock turn{session_turn_};
  const auto pinned = source->pin();
  if (!pinned || closed_) return {};
  const LinuxConnection::Loan loan{*socket};
  (void)batch_room();
  reserve_records();
  const Duration estimate = tls_cipher_time(bytes) + (2 * OffloadPolicy::copy_time(bytes));
  const std::size_t sent = core_.threads.on_network(
      estimate, [&, from = source->fd(), to = socket->descriptor()] { return send_pieces(from, to, at, bytes); });
  core_.metrics.machine().sent_bytes += sent;
  if (const auto& error = session_->error()) {
    fail(error->message);
    return std::unexpected{IoError::connection_reset};
  }
  if (const auto counted = count_key_use(batched + unreported_); !counted) return std::unexpected{counted.error()};
  return {};
}

// Never blocks. Returns the ciphertext bytes that it sent. If it took any plaintext, it leaves records for `send_records`,
// whose write tells the kernel whether more follows.
std::size_t TlsConnection::send_pieces(int file, int socket, std::uint64_t at, std::size_t bytes) {
  std::size_t total = 0;
  for (bool is_full = false; !is_full && unreported_ < bytes;) {
    const iovec piece{.iov_base = &batch_[batched_], .iov_len = std::min(tls_piece_bytes - batched_, bytes - unreported_)};
    const ssize_t got = ::preadv2(file, &piece, 1, static_cast<off_t>(at + unreported_), RWF_NOWAIT);
    if (got <= 0) break;
    if (!records_.empty()) {
      const ssize_t sent = ::send(socket, records_.data(), records_.size(), MSG_NOSIGNAL | MSG_MORE);
      records_sent_ = static_cast<std::size_t>(std::max<ssize_t>(sent, 0));
      total += records_sent_;
      is_full = records_sent_ < records_.size();
      if (!is_full) {
        records_.clear();
        records_sent_ = 0;
      }
    }
    const auto count = static_cast<std::size_t>(got);
    if (!session_->encrypt(ByteView{batch_}.first(std::exchange(batched_, 0) + count), records_)) break;
    unreported_ += count;
  }
  return total;
}

// Invariant: after a success, the batch has room and no records are unsent.
Result<std::size_t> TlsConnection::finish_write(std::uint64_t offered, More more) {
  const More rest = unreported_ < offered ? More::yes : more;
  if (rest == More::no || batched_ == tls_batch_bytes || !records_.empty()) {
    if (const auto flushed = flush(rest); !flushed) return std::unexpected{flushed.error()};
  }
  const std::size_t count = std::min<std::uint64_t>(unreported_, offered);
  unreported_ -= count;
  return count;
}

Result<std::size_t> TlsConnection::count_key_use(Result<std::size_t> written) {
  if (!written) return written;
  // A short record also takes a partial block and a block for its tag.
  constexpr std::uint64_t overhead_bytes = 32;
  bytes_under_key_ += *written + overhead_bytes;
  if (bytes_under_key_ / 2 <= key_update_bytes_) return written;
  fail("the key has reached its usage limit, and TLS 1.2 and kernel TLS cannot change it");
  return std::unexpected{IoError::connection_reset};
}

void TlsConnection::reserve_records() {
  if (records_.capacity() == 0) records_ = borrow_tls_buffer(spare_->records);
  records_.reserve(tls_batch_bytes + tls_record_bytes_max);
}

Result<void> TlsConnection::encrypt(ByteView plain) {
  const std::scoped_lock turn{session_turn_};
  if (bytes_under_key_ >= key_update_bytes_ && session_->update_key()) bytes_under_key_ = 0;
  if (const auto counted = count_key_use(plain.size()); !counted) return std::unexpected{counted.error()};
  reserve_records();
  if (core_.threads.on_network(tls_cipher_time(plain.size()), [&] { return session_->encrypt(plain, records_); })) return {};
  fail(session_->error().value().message);
  return std::unexpected{IoError::connection_reset};
}

Result<void> TlsConnection::flush(More more) {
  if (batched_ > 0) {
    if (auto done = encrypt(ByteView{batch_}.first(batched_)); !done) return done;
    batched_ = 0;
  }
  return_tls_buffer(spare_->plain, batch_);
  return send_records(more);
}

Result<void> TlsConnection::send_records(More more) {
  while (records_sent_ < records_.size()) {
    const ByteView rest = ByteView{records_}.subspan(records_sent_);
    const auto sent = socket_->writev({&rest, 1}, more);
    if (!sent) return std::unexpected{sent.error()};
    records_sent_ += *sent;
  }
  records_.clear();
  records_sent_ = 0;
  return_tls_buffer(spare_->records, records_);
  return {};
}

Result<void> TlsConnection::end_writing() {
  if (closed_) return std::unexpected{IoError::closed};
  if (!kernel_encrypts_ && !std::exchange(writing_ended_, true)) {
    if (auto flushed = flush(More::yes); !flushed) return flushed;
    {
      const std::scoped_lock turn{session_turn_};
      session_->shut_down();
      records_ = std::exchange(session_->output, {});
    }
    if (auto sent = send_records(More::no); !sent) return sent;
  }
  return socket_->end_writing();
}

// Sends close_notify, or the alert of a failure, if that needs no wait.
void TlsConnection::close() {
  if (std::exchange(closed_, true)) return;
  const int socket = descriptor();
  if (socket >= 0 && !kernel_encrypts_ && !writing_ended_ && !session_turn_.locked() && records_.empty()) {
    session_->shut_down();
    (void)::send(socket, session_->output.data(), session_->output.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  }
  socket_->close();
}

}  // namespace squall::runtime
