// A model of the disk below one directory of a program in virtual time.
//
// The program's files stay real. Each call on them goes to the model first, which decides how long it takes and whether it
// fails. Only the calling thread waits. Calls whose order matters reach the model and the real files in the same order.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "core/base/bytes.h"
#include "core/base/time.h"

namespace squall::supervisor {

struct StorageCall {
  enum class Kind : std::uint8_t {
    open,
    make_directory,
    remove_directory,
    unlink,
    rename,
    read,
    write,
    truncate,
    allocate,
    sync,
    map,  // from now on the file can change without a call
    space,
  };

  Kind kind{};
  std::string path{};      // the current one, as the program sees it
  std::string new_path{};  // of a rename
  int flags = 0;           // as for open; for `allocate`, as for fallocate
  std::uint64_t at = 0;
  std::uint64_t size = 0;  // the length of a read, or the file's new size
  ByteBuffer bytes{};      // of a write; the model removes those that it did not write

  // ---- results ----
  int error = 0;  // an errno value; the kernel itself reports errors such as a missing file
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
};

class Storage {
 public:
  // Absolute, as the program sees it.
  [[nodiscard]] virtual const std::string& directory() const = 0;
  // If not, the program's reads do not reach `start`, which is faster.
  [[nodiscard]] virtual bool models_reads() const = 0;
  // The modification time that each file has when the program starts, by its path.
  [[nodiscard]] virtual std::map<std::string, WallTime> file_times() const = 0;
  // Must not wait. Returns true if the call is complete; otherwise it calls `done` later.
  [[nodiscard]] virtual bool start(const std::shared_ptr<StorageCall>& call, std::move_only_function<void()> done) = 0;

 protected:
  ~Storage() = default;
};

}  // namespace squall::supervisor
