// Passes a program's calls on its stored files through its `Storage`.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "sim/programs/virtual/storage_decoder.h"

namespace squall::supervisor {

// The calls to trace in addition, apart from a shared mmap.
[[nodiscard]] std::vector<int> calls_traced_for(const Storage& storage);

class StorageCalls {
 public:
  // `request_turn` is called when a thread can run again.
  StorageCalls(Machine& machine, Storage& storage, std::function<void()> request_turn);

  // Empty if the call's ordinary handler is to carry it out now.
  [[nodiscard]] std::optional<CallState> handle(Call& call);

 private:
  [[nodiscard]] bool must_queue(const PendingStorageCall& next) const;
  void start(Call& call, PendingStorageCall decoded);
  [[nodiscard]] std::optional<CallState> finish(Call& call, PendingStorageCall& stored);

  Machine& machine_;
  Storage& storage_;
  std::function<void()> request_turn_;
  StorageDecoder decoder_{storage_};
};

}  // namespace squall::supervisor
