#pragma once

namespace squall::broker {

// A download from remote storage that a fetch waits for. The partition's watchers are notified when it ends.
struct RemoteDownload {
  bool has_ended = false;
};

}  // namespace squall::broker
