// What this server asks its leader for its clients. If it leads, it asks itself.
#include "broker/zookeeper/ensemble/server/leadership.h"
#include "core/base/overloaded.h"

namespace squall::zookeeper {

void Server::ask(Step& step, const Word& question) {
  if (leadership_ != nullptr) {
    const Asker self{.server = config_.zab.local};
    std::visit(
        Overloaded{[&](const Ordered&) {}, [&](const Resumed&) {}, [&](const auto& one) { hear_question(step, self, one); }},
        question.record);
    return;
  }
  Aside aside;
  JuteWriter{aside.bytes}.value(question);
  step.out.zab.messages.push_back({.link = zab_.link_to_leader(), .message = std::move(aside)});
}

void Server::hear_aside(Step& step, LinkId link, const Aside& aside) {
  Word word;
  JuteReader reader{aside.bytes};
  reader.value(word);
  if (reader.failed()) return;
  const Asker asker{.server = zab_.follower(link), .link = link};
  const bool leads = leadership_ != nullptr && asker.server != no_server;
  const bool follows = link == zab_.link_to_leader();
  std::visit(Overloaded{[&](const Ordered& answer) {
                          if (follows) hear_answer(step, answer);
                        },
                        [&](const Resumed& answer) {
                          if (follows) hear_answer(step, answer);
                        },
                        [&](const auto& question) {
                          if (leads) hear_question(step, asker, question);
                        }},
             word.record);
}

// The transaction itself comes next.
void Server::hear_answer(Step& /*step*/, const Ordered& ordered) {
  if (askers_.contains(ordered.serial)) ordered_[ordered.zxid] = ordered;
}

void Server::hear_answer(Step& step, const Resumed& resumed) {
  const ConnectionId connection = take_asker(resumed.serial);
  const auto client = clients_.find(connection);
  if (client == clients_.end()) return;
  const ByteBuffer password = std::move(client->second.password);
  open(step, connection, client->second.session, password);
}

ConnectionId Server::take_asker(std::int64_t serial) {
  const auto asker = askers_.extract(serial);
  return asker.empty() ? ConnectionId{} : asker.mapped();
}

}  // namespace squall::zookeeper
