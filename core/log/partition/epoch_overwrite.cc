#include "core/log/partition/epoch_overwrite.h"

#include <algorithm>
#include <string>

#include "core/log/files.h"
#include "core/log/partition/log_state.h"

namespace squall::log {
namespace {

bool differs_in_one_byte_at_most(ByteView before, ByteView after) {
  const auto first = static_cast<std::size_t>(std::ranges::mismatch(before, after).in1 - before.begin());
  return first == before.size() || std::ranges::equal(before.subspan(first + 1), after.subspan(first + 1));
}

}  // namespace

runtime::Result<bool> overwrite_epochs(const LogState& log) {
  const std::string text = log.epochs.to_text();
  const auto file = log.world.open(log.path + "/" + std::string{epoch_checkpoint_name}, runtime::OpenMode::read_write);
  if (!file || (*file)->size() != text.size()) return false;
  ByteBuffer stored(text.size());
  if (runtime::pread_full(**file, stored, 0) != stored.size() || !differs_in_one_byte_at_most(stored, as_bytes(text)))
    return false;
  auto done = runtime::pwrite_all(**file, as_bytes(text), 0);
  if (done) done = (*file)->sync();
  if (!done) return std::unexpected(done.error());
  return true;
}

}  // namespace squall::log
