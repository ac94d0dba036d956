#include "broker/zookeeper/ensemble/tree/image.h"

#include "core/base/overloaded.h"

namespace squall::zookeeper {
namespace {

struct ImageHead {
  Zxid zxid{};
  std::int64_t znodes = 0;
  std::int64_t sessions = 0;
  static auto fields(auto& self) { return std::tie(self.zxid, self.znodes, self.sessions); }
};
struct ZnodeRecord {
  std::string path;
  Data data;
  std::vector<Acl> acl;
  std::int32_t creates = 0;
  Stat stat;
  static auto fields(auto& self) { return std::tie(self.path, self.data, self.acl, self.creates, self.stat); }
};
struct SessionRecord {
  SessionId id;
  SessionTerms session;
  static auto fields(auto& self) { return std::tie(self.id, self.session); }
};
using ImageRecord = Tagged<ImageHead, SessionRecord, ZnodeRecord>;

}  // namespace

bool ImageWriter::next(ByteBuffer& out, std::size_t bytes_wanted) {
  if (begun_ && znodes_ == image_->znodes.size()) return false;
  const std::size_t end = out.size() + bytes_wanted;
  JuteWriter writer{out};
  if (!std::exchange(begun_, true)) {
    writer.value(ImageRecord{ImageHead{.zxid = image_->zxid,
                                       .znodes = static_cast<std::int64_t>(image_->znodes.size()),
                                       .sessions = static_cast<std::int64_t>(image_->sessions.size())}});
  }
  for (; session_ != image_->sessions.end() && out.size() < end; ++session_) {
    writer.value(ImageRecord{SessionRecord{session_->first, session_->second}});
  }
  for (; znodes_ < image_->znodes.size() && out.size() < end; ++znodes_) {
    const Znode& znode = *image_->znodes[znodes_];
    writer.value(ImageRecord{ZnodeRecord{
        .path = znode.path, .data = znode.data, .acl = acl_of(znode.acl), .creates = znode.creates(), .stat = znode.stat}});
  }
  return true;
}

std::string_view ImageReader::add(ByteView piece) {
  JuteReader reader{piece};
  while (!reader.rest().empty()) {
    ImageRecord record;
    reader.value(record);
    if (reader.failed()) return reader.failure();
    if (std::holds_alternative<ImageHead>(record.record) == begun_)
      return "the header must be the first record, and appear once";
    std::visit(Overloaded{[&](const ImageHead& head) {
                            begun_ = true;
                            image_.zxid = head.zxid;
                            znodes_left_ = head.znodes;
                            sessions_left_ = head.sessions;
                          },
                          [&](SessionRecord& one) {
                            --sessions_left_;
                            image_.sessions[one.id] = std::move(one.session);
                          },
                          [&](ZnodeRecord& one) {
                            --znodes_left_;
                            auto znode = std::make_shared<Znode>();
                            znode->path = std::move(one.path);
                            znode->data = std::move(one.data);
                            znode->acl = access_list(std::move(one.acl));
                            znode->stat = one.stat;
                            znode->count(one.stat.children, one.creates);
                            image_.znodes.push_back(std::move(znode));
                          }},
               record.record);
    if (znodes_left_ < 0 || sessions_left_ < 0) return "more records than the header declares";
  }
  return {};
}

}  // namespace squall::zookeeper
