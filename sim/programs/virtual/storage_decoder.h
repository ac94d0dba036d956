// Translates system calls into the calls of a `Storage`.
#pragma once

#include <map>
#include <optional>
#include <utility>

#include "sim/programs/storage.h"
#include "sim/programs/virtual/call.h"

namespace squall::supervisor {

struct PendingStorageCall {
  enum class Stage : std::uint8_t { started, complete, applied };

  StorageCall request;
  runtime::UniqueFd file{};  // a copy, because another thread may close the descriptor meanwhile
  FileIdentity identity{};
  bool moves_position = false;
  Stage stage = Stage::started;
};

class StorageDecoder {
 public:
  explicit StorageDecoder(const Storage& storage) : storage_{storage} {}

  // Empty if the call does not concern the storage. Its `error` is set if the storage does not support it.
  [[nodiscard]] std::optional<PendingStorageCall> decode(const Call& call) const;
  void add_mapping(const Process& process, Word address, Word size, runtime::UniqueFd file);

 private:
  using Decoded = std::optional<PendingStorageCall>;
  using Kind = StorageCall::Kind;
  struct Mapping {
    Word end = 0;
    runtime::UniqueFd file;
  };

  [[nodiscard]] Decoded on_path(StorageCall request) const;
  [[nodiscard]] Decoded on_descriptor(const Call& call, std::size_t index, StorageCall request) const;
  [[nodiscard]] Decoded decode_rename(std::string from, std::string to, Word flags) const;
  [[nodiscard]] Decoded decode_transfer(const Call& call, Kind kind) const;
  [[nodiscard]] Decoded decode_sendfile(const Call& call) const;
  [[nodiscard]] Decoded decode_msync(const Call& call) const;
  [[nodiscard]] Decoded decode_path_call(const Call& call) const;

  const Storage& storage_;
  // By process and address. munmap is not traced, so an entry stays until its addresses are used again.
  std::map<std::pair<pid_t, Word>, Mapping> mappings_;
};

}  // namespace squall::supervisor
