// Who is the controller: the one whose session owns /controller.
#include <utility>

#include "broker/zookeeper/controller/controller.h"
#include "broker/zookeeper/controller/znodes.h"
#include "core/base/assert.h"
#include "core/base/reached.h"

namespace squall::zookeeper {

Effects Controller::step(Instant now, const SessionEstablished& event) {
  now_ = now;
  forget();
  session_ = event.session;
  session_wall_ = event.wall;
  session_began_ = now;
  jobs_.emplace_back(FindController{});
  return run();
}

Effects Controller::step(Instant now, const SessionExpired&) {
  now_ = now;
  forget();
  session_ = no_session;
  return run();
}

void Controller::begin(FindController) {
  // The watch is set whether there is a controller or not, and before it is read who that is: no change is missed.
  ask(ExistsRequest{.path = std::string{controller_path}, .watch = true}, [](ErrorCode, ZnodeResponse&) {});
  ask(GetDataRequest{.path = std::string{controller_path}}, [this](ErrorCode error, ZnodeResponse& response) {
    const auto* const found = std::get_if<GetDataResponse>(&response);
    const bool ours = found != nullptr && found->stat.ephemeral_owner == session_;
    seen_controller_ = no_node;
    if (found != nullptr) seen_controller_ = decode_controller(found->data.value_or(ByteBuffer{})).value_or(no_node);
    if (term_ && !ours) {
      reached<"znode controller: /controller is no longer its own">();
      resign();
    } else if (!term_ && ours) {
      // A term that has ended, though the znode is still there: somebody has touched the epoch. Others may try.
      ask(DeleteRequest{.path = std::string{controller_path}}, [](ErrorCode, ZnodeResponse&) {});
    } else if (error == ErrorCode::no_node) {
      stand();
    }
  });
}

void Controller::stand() {
  ask(GetDataRequest{.path = std::string{controller_epoch_path}}, [this](ErrorCode error, ZnodeResponse& response) {
    if (error == ErrorCode::no_node) return prepare_ensemble();
    const auto* const found = std::get_if<GetDataResponse>(&response);
    if (found == nullptr) return;
    const auto last = decode_controller_epoch(found->data.value_or(ByteBuffer{}));
    if (last) claim(*last + 1, found->stat.version);
  });
}

void Controller::prepare_ensemble() {
  const auto create = [](std::size_t i) -> ZnodeRequest {
    const auto paths = persistent_paths();
    if (i < paths.size()) return CreateRequest{.path = std::string{paths[i]}, .data = std::nullopt};
    return CreateRequest{.path = std::string{controller_epoch_path}, .data = encode_controller_epoch(ControllerEpoch{0})};
  };
  work_.ask(
      {.count = persistent_paths().size() + 1, .request = create, .answer = [](std::size_t, ErrorCode, ZnodeResponse&) {}});
  work_.then([this] { stand(); });
}

void Controller::claim(ControllerEpoch epoch, std::int32_t version) {
  const WallTime wall = session_wall_ + std::chrono::duration_cast<std::chrono::milliseconds>(now_ - session_began_);
  MultiRequest both;
  both.operations.emplace_back(CreateRequest{
      .path = std::string{controller_path}, .data = encode_controller(settings_.node_id, wall), .mode = CreateMode::ephemeral});
  both.operations.emplace_back(
      SetDataRequest{.path = std::string{controller_epoch_path}, .data = encode_controller_epoch(epoch), .version = version});
  ask(std::move(both), [this, epoch](ErrorCode, ZnodeResponse& response) {
    const auto* const multi = std::get_if<MultiResponse>(&response);
    if (multi == nullptr || multi->error() != ErrorCode::ok || multi->results.size() != 2) return confirm(epoch);
    if (const auto* const set = std::get_if<StatResponse>(&multi->results[1])) begin_term(epoch, set->stat.version);
  });
}

// It failed, perhaps because it had been done before the connection was lost: then both znodes are as we wanted them. The epoch
// must be the one that we asked for. A newer one is somebody else's, and would let a deposed controller write (KAFKA-1096).
void Controller::confirm(ControllerEpoch epoch) {
  ask(GetDataRequest{.path = std::string{controller_path}}, [this, epoch](ErrorCode, ZnodeResponse& response) {
    const auto* const found = std::get_if<GetDataResponse>(&response);
    if (found == nullptr || found->stat.ephemeral_owner != session_) return;  // the watch tells when it is free
    ask(GetDataRequest{.path = std::string{controller_epoch_path}}, [this, epoch](ErrorCode, ZnodeResponse& answer) {
      const auto* const stands = std::get_if<GetDataResponse>(&answer);
      if (stands == nullptr || decode_controller_epoch(stands->data.value_or(ByteBuffer{})) != epoch) return;
      reached<"znode controller: elected, though the answer was lost">();
      begin_term(epoch, stands->stat.version);
    });
  });
}

void Controller::begin_term(ControllerEpoch epoch, std::int32_t guard) {
  SQUALL_ASSERT(!term_ && cluster_.topics().empty(), "a term starts without the state of an earlier one");
  term_ = Term{epoch, guard};
  seen_controller_ = settings_.node_id;
  reach(Phase::elected);
  take_over();
}

void Controller::resign() {
  forget();
  jobs_.emplace_back(FindController{});
}

void Controller::forget() {
  if (term_) reach(Phase::resigned);
  if (takeover_ends_) reached<"znode controller: deposed before all brokers have heard of it">();
  term_.reset();
  seen_controller_ = no_node;
  balance_at_ = end_of_time;
  work_.drop();
  jobs_.clear();
  cluster_ = {};
  moving_.clear();
  unclean_.clear();
  batch_.clear();
  awaited_.clear();
  takeover_ends_.reset();
  for (auto& [tag, refusal] : std::exchange(open_asks_, {})) effects_.answers.push_back(std::move(refusal));
}

std::string_view to_string(Phase phase) {
  switch (phase) {
    case Phase::elected: return "elected";
    case Phase::loaded: return "loaded";
    case Phase::decided: return "decided";
    case Phase::propagated: return "propagated";
    case Phase::resigned: return "resigned";
  }
  return "";
}

void Controller::reach(Phase phase) { effects_.phases.push_back({phase, term_->epoch, cluster_.partition_count()}); }

}  // namespace squall::zookeeper
