// Transactions: the coordinators' settings, transactional producers, pipelines, and delayed requests.
#include <algorithm>
#include <cstdint>
#include <string>

#include "harness/generator/features.h"

namespace squall::generator {
namespace {

void sample_transaction_coordinator(Draft& draft, const Choices& choices) {
  Table& config = draft.config;
  if (draft.mode == Mode::kraft || draft.mode == Mode::single_node) {
    draft.cluster.number("transaction_version", choices.one_of("version", {0, 1, 2, 2, 2}));
  }
  config.number("transaction.state.log.num.partitions", choices.one_of("partitions", {1, 1, 1, 2, 3}));
  // With the default of three, an operator could not remove one of four brokers while another is down.
  const auto replication =
      std::min<std::int64_t>(draft.brokers, draft.damages_storage ? 3 : choices.one_of("replication", {2, 3, 3}));
  config.number("transaction.state.log.replication.factor", replication);
  config.number("transaction.state.log.min.isr", std::min<std::int64_t>(replication, choices.one_of("min ISR", {1, 2, 2})));
  if (choices.percent("small segments", 40))
    config.number("transaction.state.log.segment.bytes", choices.scaled("segment", 2048, 16'384));
  config.millis("transaction.abort.timed.out.transaction.cleanup.interval.ms", draft.timer(choices, "timeout check", 20, 200));
  // The workloads' timeouts are at most ten units.
  if (choices.percent("timeout limit", 20)) config.millis("transaction.max.timeout.ms", draft.share(1000));
  if (choices.percent("ids expire", 15)) {
    config.millis("transactional.id.expiration.ms", draft.timer(choices, "id expiry", 200, 800));
    config.millis("transaction.remove.expired.transaction.cleanup.interval.ms", draft.timer(choices, "expiry check", 20, 200));
  }
  if (choices.percent("epochs run out", 25))
    config.number("squall.transaction.initial.epoch", 32'766 - choices.scaled("epochs", 0, 12));
  if (choices.percent("no verification", 5)) config.flag("transaction.partition.verification.enable", false);
  if (choices.percent("retries", 25)) {
    config.number("add.partitions.to.txn.retry.backoff.ms", choices.scaled("backoff", 1, 50));
    config.number("add.partitions.to.txn.retry.backoff.max.ms", choices.scaled("backoff max", 0, 200));
  }
  if (choices.percent("flush", draft.brokers == 1 ? 60 : 20)) config.number("log.flush.interval.messages", 1);

  const auto weight = [&](std::int64_t base) { return draft.weight(Focus::transactions, base); };
  for (const char* state : {"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"}) {
    draft.transitions.push_back({{"transaction-state-changed", Table{}.word("state", state), 6}, weight(2)});
  }
  draft.transitions.push_back({{"leader-elected", Table{}.word("partition", "__transaction_state-0"), 2}, weight(3)});
  draft.transitions.push_back({{"coordinator-loaded", {}, 2}, weight(2)});
}

}  // namespace

void add_transactions(Draft& draft, const Choices& choices) {
  if (draft.has_transactions) sample_transaction_coordinator(draft, choices.in("coordinator"));
}

}  // namespace squall::generator
