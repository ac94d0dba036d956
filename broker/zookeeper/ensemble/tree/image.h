// A tree's image as bytes: in pieces, each whole by itself, so that neither a snapshot's writer nor a link holds all at once.
// The format on disk and between servers (docs/reference/formats/ensemble.md).
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "broker/zookeeper/ensemble/tree/tree.h"
#include "core/base/bytes.h"

namespace squall::zookeeper {

class ImageWriter {
 public:
  explicit ImageWriter(std::shared_ptr<const TreeImage> image) : image_{std::move(image)}, session_{image_->sessions.begin()} {}

  // Appends the next piece, of about `bytes_wanted`. False, and nothing is appended, behind the last.
  bool next(ByteBuffer& out, std::size_t bytes_wanted = std::size_t{256} << 10);

 private:
  std::shared_ptr<const TreeImage> image_;
  bool begun_ = false;
  Sessions::const_iterator session_;  // the next
  std::size_t znodes_ = 0;            // so many are written
};

// Takes the pieces in their order.
class ImageReader {
 public:
  // What is wrong with the piece, or with its place; empty if nothing is.
  [[nodiscard]] std::string_view add(ByteView piece);
  [[nodiscard]] bool is_whole() const { return begun_ && znodes_left_ == 0 && sessions_left_ == 0; }
  // Once it is whole.
  [[nodiscard]] const TreeImage& image() const { return image_; }

 private:
  TreeImage image_;
  bool begun_ = false;
  std::int64_t znodes_left_ = 0;
  std::int64_t sessions_left_ = 0;
};

}  // namespace squall::zookeeper
