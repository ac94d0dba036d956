#include "broker/zk_mode/migration/migration.h"

#include <algorithm>
#include <utility>

#include "broker/zk_mode/migration/migration_znodes.h"
#include "core/base/assert.h"

namespace squall::broker {

using zookeeper::ZnodeRequest;
using zookeeper::ZnodeResponse;
using ZnodeError = zookeeper::ErrorCode;

// ---- events ----

MigrationEffects Migration::step(Instant now, const QuorumLed& event) {
  now_ = now;
  end_term();
  led_ = event;
  return run();
}

MigrationEffects Migration::step(Instant now, const QuorumLost&) {
  now_ = now;
  end_term();
  led_.reset();
  return run();
}

MigrationEffects Migration::step(Instant now, ImagePublished event) {
  now_ = now;
  image_ = std::move(event.image);
  news_ = true;
  all_ = all_ || event.all;
  registered_is_news_ = registered_is_news_ || event.brokers || event.all;
  changed_.merge(later_);
  later_.clear();
  if (term_) changed_.insert(event.topics.begin(), event.topics.end());
  return run();
}

MigrationEffects Migration::step(Instant now, const MetadataCopied& event) {
  now_ = now;
  copying_ = false;
  const bool is_news = refused_ != event.refused;
  refused_ = event.refused;
  if (term_ && is_news && !refused_.empty()) reach("refused", refused_);
  return run();
}

MigrationEffects Migration::step(Instant now, const zookeeper::SessionEstablished& event) {
  now_ = now;
  end_term();
  session_ = event.session;
  session_wall_ = event.wall;
  session_began_ = now;
  return run();
}

MigrationEffects Migration::step(Instant now, const zookeeper::SessionExpired&) {
  now_ = now;
  end_term();
  session_ = zookeeper::no_session;
  return run();
}

MigrationEffects Migration::step(Instant now, zookeeper::ZnodeAnswered event) {
  now_ = now;
  if (!work_.answered(event)) return {};
  return run();
}

MigrationEffects Migration::step(Instant now, const zookeeper::WatchFired& event) {
  now_ = now;
  const bool is_broker =
      event.path == zookeeper::broker_ids_path || !zookeeper::child_of(zookeeper::broker_ids_path, event.path).empty();
  brokers_are_news_ = brokers_are_news_ || is_broker;
  topics_are_news_ = topics_are_news_ || event.path == zookeeper::topics_path;
  return run();
}

MigrationEffects Migration::run() {
  do {
    work_.run(effects_.znodes);
  } while (work_.idle() && begin_next());
  return std::exchange(effects_, {});
}

bool Migration::begin_next() {
  if (session_ == zookeeper::no_session || !led_ || copying_ || image_ == nullptr || image_->end_offset < led_->from)
    return false;
  if (!term_) {
    if (!std::exchange(news_, false)) return false;
    await_brokers();
  } else if (!read_) {
    read_znodes();
  } else if (!has_migrated(*image_)) {
    if (!std::exchange(news_, false)) return false;
    copying_ = copied_ = true;
    effects_.copy = records();
  } else if (std::exchange(copied_, false)) {
    reach("copied");
  } else if (std::exchange(brokers_are_news_, false)) {
    // Who is new is told everything: what is decided and not in the znodes yet comes first.
    read_brokers();
    work_.then([this] { mirror(); });
  } else if (all_ || !changed_.empty() || registered_is_news_ || image_->next_producer_id != next_producer_id_ ||
             !stale_broker_configs().empty()) {
    mirror();
  } else {
    return false;
  }
  return true;
}

// ---- the way to /controller ----

void Migration::claim() {
  ask(zookeeper::GetDataRequest{.path = std::string{zookeeper::controller_epoch_path}},
      [this](ZnodeError, ZnodeResponse& answer) {
        const auto* const found = std::get_if<zookeeper::GetDataResponse>(&answer);
        if (found == nullptr) return;
        const auto last = zookeeper::decode_controller_epoch(found->data.value_or(ByteBuffer{}));
        if (last) claim_from(found->stat.version, *last + 1);
      });
}

// Whoever holds it, unless that is a later controller of the quorum. If it fails, it is tried again with the next image: it may
// have been done before the connection was lost, and one more epoch does no harm.
void Migration::claim_from(std::int32_t version, zookeeper::ControllerEpoch epoch) {
  const std::string path{zookeeper::controller_path};
  ask(zookeeper::GetDataRequest{.path = path}, [=, this](ZnodeError, ZnodeResponse& answer) {
    const auto* const holder = std::get_if<zookeeper::GetDataResponse>(&answer);
    const auto theirs = holder == nullptr ? std::nullopt : quorum_epoch_of(holder->data.value_or(ByteBuffer{}));
    if (theirs && *theirs > led_->epoch) return;
    // Once the cluster has migrated, the quorum lets go of /controller only for an operator who goes back: what this log says
    // is old by then.
    if (has_migrated(*image_) && !theirs) return;
    const WallTime wall = session_wall_ + std::chrono::duration_cast<std::chrono::milliseconds>(now_ - session_began_);
    zookeeper::MultiRequest all;
    all.operations.emplace_back(zookeeper::SetDataRequest{.path = std::string{zookeeper::controller_epoch_path},
                                                          .data = zookeeper::encode_controller_epoch(epoch),
                                                          .version = version});
    if (holder != nullptr) all.operations.emplace_back(zookeeper::DeleteRequest{.path = path, .version = holder->stat.version});
    all.operations.emplace_back(
        zookeeper::CreateRequest{.path = path, .data = encode_quorum_controller(settings_.node_id, led_->epoch, wall)});
    ask(std::move(all), [this, epoch](ZnodeError, ZnodeResponse& done) {
      const auto* const multi = std::get_if<zookeeper::MultiResponse>(&done);
      if (multi == nullptr || multi->error() != ZnodeError::ok || multi->results.empty()) return;
      if (const auto* const set = std::get_if<zookeeper::StatResponse>(&multi->results[0]))
        begin_term(epoch, set->stat.version);
    });
  });
}

void Migration::begin_term(zookeeper::ControllerEpoch epoch, std::int32_t guard) {
  SQUALL_ASSERT(led_ && session_ != zookeeper::no_session, "only the quorum leader claims /controller");
  term_ = Term{epoch, guard};
  news_ = true;
  reach("claimed");
  put({{.path = std::string{undrained_path}, .data = encode_undrained({settings_.node_id, epoch.value()})}});
}

void Migration::end_term() {
  if (term_) reach("ended");
  term_.reset();
  work_.drop();
  read_ = copying_ = copied_ = mirrored_ = false;
  news_ = topics_are_news_ = true;  // the next claim does not wait for another image
  absent_.reset();
  refused_.clear();
  cluster_ = {};
  configs_.clear();
  broker_configs_.clear();
  deleted_.clear();
  brokers_.clear();
  batch_.clear();
  for (const auto& [broker, epoch] : std::exchange(greeted_, {})) effects_.gone.push_back({broker, epoch});
}

void Migration::reach(std::string_view phase, std::string why) {
  effects_.phases.push_back({phase, term_->epoch, cluster_.partition_count(), std::move(why)});
}

// ---- asking the ensemble ----

void Migration::ask(ZnodeRequest request, OnAnswer answer) {
  work_.ask({.count = 1,
             .request = [request = std::move(request)](std::size_t) { return request; },
             .answer = [answer = std::move(answer)](std::size_t, ZnodeError error,
                                                    ZnodeResponse& response) { answer(error, response); }});
}

void Migration::list(std::string_view path, bool watch, std::function<void(Names)> found) {
  ask(zookeeper::GetChildrenRequest{.path = std::string{path}, .watch = watch},
      [found = std::move(found)](ZnodeError, ZnodeResponse& response) {
        Names names;
        if (auto* const children = std::get_if<zookeeper::GetChildrenResponse>(&response))
          names = std::move(children->children);
        std::ranges::sort(names);
        found(std::move(names));
      });
}

void Migration::write(std::size_t count, std::function<Operations(std::size_t)> operations, OnWritten written) {
  SQUALL_ASSERT(term_ && led_, "znodes are written only under a claimed controller epoch");
  const zookeeper::CheckRequest guard{.path = std::string{zookeeper::controller_epoch_path}, .version = term_->guard};
  const auto answered = [this, written = std::move(written)](std::size_t i, ZnodeError error, ZnodeResponse& response) {
    const auto* const multi = std::get_if<zookeeper::MultiResponse>(&response);
    if (multi == nullptr || multi->results.empty()) return written(i, error, std::nullopt);
    const auto* const refused = std::get_if<zookeeper::ErrorResult>(&multi->results[0]);
    if (refused == nullptr || refused->error == ZnodeError::ok) {
      const auto* const set = std::get_if<zookeeper::StatResponse>(&multi->results.back());
      return written(i, multi->error(), set == nullptr ? std::nullopt : std::optional{set->stat.modified_zxid});
    }
    // Somebody else has taken /controller: the quorum's next controller, which this one will hear of, or a broker, for whom an
    // operator has made way.
    end_term();
    led_.reset();
  };
  const auto guarded = [guard, operations = std::move(operations)](std::size_t i) -> ZnodeRequest {
    zookeeper::MultiRequest multi{.operations = {guard}};
    std::ranges::move(operations(i), std::back_inserter(multi.operations));
    return multi;
  };
  work_.ask({.count = count, .request = guarded, .answer = answered});
}

void Migration::remove(Names paths) {
  const std::size_t count = paths.size();
  const auto operation = [paths = std::move(paths)](std::size_t i) -> Operations {
    return {zookeeper::DeleteRequest{.path = paths[i]}};
  };
  write(count, operation, [](std::size_t, ZnodeError, std::optional<zookeeper::Zxid>) {});
}

void Migration::put(std::vector<Put> puts) {
  if (puts.empty()) return;
  const auto all = std::make_shared<const std::vector<Put>>(std::move(puts));
  const auto others = std::make_shared<std::vector<Put>>();
  const auto operation = [all](std::size_t i) -> Operations {
    const Put& one = (*all)[i];
    if (one.is_new) return {zookeeper::CreateRequest{.path = one.path, .data = one.data}};
    return {zookeeper::SetDataRequest{.path = one.path, .data = one.data}};
  };
  const auto written = [all, others](std::size_t i, ZnodeError error, std::optional<zookeeper::Zxid>) {
    if (error != ZnodeError::node_exists && error != ZnodeError::no_node) return;
    others->push_back((*all)[i]);
    others->back().is_new = !others->back().is_new;
  };
  write(all->size(), operation, written);
  work_.then([this, others] { put(std::move(*others)); });
}

}  // namespace squall::broker
