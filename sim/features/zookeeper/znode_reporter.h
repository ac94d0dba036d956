// Tells the checks what one session of a client has learned of the ensemble's znodes, in the order in which it came.
#pragma once

#include <cstdint>
#include <string>

#include "broker/zookeeper/client/session.h"
#include "sim/engine/cluster.h"
#include "sim/features/zookeeper/history/znode_checks.h"
#include "sim/features/zookeeper/znode_clients.h"
#include "sim/model/cluster_model.h"

namespace squall::scenarios {

// What is known when a write is sent.
struct ZnodeSent {
  zookeeper::Zxid before{};  // written and answered by then, by whomever
  Instant at{};
};

class ZnodeReporter final : public zookeeper::SessionListener {
 public:
  explicit ZnodeReporter(const ZnodeClients& clients) : clients_{clients}, checks_{clients.checks} {}
  ~ZnodeReporter() = default;
  // Before it hears anything; the session outlives no reporter.
  void follow(const zookeeper::Session& session) { session_ = &session; }

  void on_state(zookeeper::SessionState state) override;
  void on_watch(const zookeeper::WatcherEvent& event) override;
  void on_unasked(const zookeeper::WatcherEvent& event) override;

  // A request failed.
  void failed(const zookeeper::Error& error);

  // ---- writes that were answered ----
  [[nodiscard]] ZnodeSent sending() const { return {checks_.zxids.answered(), cluster_.now()}; }
  void created(const std::string& path, const zookeeper::Stat& stat, ByteView data, ZnodeSent sent);
  void ephemeral_created(const std::string& path, zookeeper::Zxid zxid, ZnodeSent sent);
  void updated(const std::string& path, std::int32_t expected, const zookeeper::Stat& stat, ByteView data, ZnodeSent sent);
  void deleted(const std::string& path, zookeeper::Zxid zxid, ZnodeSent sent);
  void guarded(const std::string& path, zookeeper::Zxid created, std::int32_t version, zookeeper::Zxid zxid);
  void closed(zookeeper::Zxid zxid);

  // ---- reads, with what the server had applied ----
  void found(const std::string& path, const zookeeper::Reply<zookeeper::GetDataResponse>& reply, bool watch);
  void exists(const std::string& path, const zookeeper::Reply<zookeeper::StatResponse>& reply, bool watch);
  void absent(const std::string& path, zookeeper::Zxid shown, bool watch);
  void listed(const std::string& parent, const zookeeper::Reply<zookeeper::GetChildren2Response>& reply, bool watch);

 private:
  void answered(zookeeper::Zxid zxid, bool wrote);
  void wrote(zookeeper::Zxid zxid, ZnodeSent sent);
  void judge_expiry();

  const ZnodeClients& clients_;
  Cluster& cluster_ = clients_.cluster;
  ZnodeChecks& checks_;
  const zookeeper::Session* session_ = nullptr;
  Instant started_ = cluster_.now();
  Instant last_write_sent_ = started_;  // of the writes that succeeded
};

// The data of a znode: who wrote it, as the how-manieth. Nothing if nobody wrote these bytes.
[[nodiscard]] ByteBuffer znode_data(ClientId client, std::uint64_t sequence, std::size_t size);
[[nodiscard]] std::optional<std::uint64_t> znode_content(ByteView data);

}  // namespace squall::scenarios
