#include "sim/components/quotas/quota_driver.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <limits>

#include "broker/handlers/controller/mutation_quota.h"
#include "broker/quotas/client_quotas.h"
#include "broker/quotas/connection_limiter.h"
#include "raft/controller/quotas.h"
#include "sim/components/acls/metadata_replicas.h"
#include "sim/components/acls/stub_connection.h"
#include "sim/components/node/simulated_node.h"
#include "sim/components/quotas/quota_model.h"

namespace squall::components::quotas_search {
namespace {

using std::chrono::milliseconds;

constexpr std::int64_t amount_max = 16'000;
constexpr std::int32_t default_partitions = 2;
constexpr std::int32_t existing_topics = 3;  // topic "oldN" has N partitions

std::int64_t to_ms(Duration time) { return std::chrono::ceil<milliseconds>(time).count(); }

broker::BrokerConfig config_for(const Operation& settings) {
  const auto text = [&](std::string_view name) { return std::to_string(settings.number(name)); };
  broker::ConfigValues values{{"node.id", "1"},
                              {"listeners", "PLAINTEXT://:9092,LIMITED://:9094"},
                              {"listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,LIMITED:PLAINTEXT"},
                              {"listener.name.limited.max.connection.creation.rate", text("listener_accept_rate")},
                              {"quota.window.num", text("samples")},
                              {"quota.window.size.seconds", text("sample_seconds")},
                              {"controller.quota.window.num", text("mutation_samples")},
                              {"controller.quota.window.size.seconds", text("mutation_sample_seconds")}};
  if (settings.number("broker_accept_rate") > 0) values["max.connection.creation.rate"] = text("broker_accept_rate");
  return broker::broker_config_from(values).value().config;
}

raft::MetadataImage image_with_topics() {
  raft::MetadataImage image;
  raft::TopicImage topic;
  for (std::int32_t count = 1; count <= existing_topics; ++count) {
    topic.name = fmt::format("old{}", count);
    topic.partitions.push_back({});
    image.topics.set(topic.name, std::make_shared<const raft::TopicImage>(topic));
  }
  return image;
}

Entity entity_from(const Operation& operation) {
  Entity entity{{"user", operation.word("user")}, {"client-id", operation.word("client")}, {"ip", operation.word("ip")}};
  std::erase_if(entity, [](const auto& part) { return part.second == "none"; });
  return entity;
}

std::optional<std::string> wire_name(std::string_view name) {
  return name == default_name || name == any_name ? std::nullopt : std::optional{std::string{name}};
}

// The result points into `parts`.
Entity from_message(const auto& parts) {
  Entity entity;
  for (const auto& part : parts)
    entity[part.entity_type] = part.entity_name ? std::string_view{*part.entity_name} : default_name;
  return entity;
}

std::optional<double> value_from(const Operation& operation, std::string_view key) {
  const std::string_view unusual = operation.word("unusual");
  const double value = operation.int32("value") / (takes_fractions(key) ? 4.0 : 1.0);
  if (unusual == "removal") return std::nullopt;
  if (unusual == "zero") return 0;
  if (unusual == "negative") return -value;
  if (unusual == "fraction") return value + 0.5;
  if (unusual == "huge") return value + 0x1p32;
  if (unusual == "nan") return std::numeric_limits<double>::quiet_NaN();
  return unusual == "infinite" ? std::numeric_limits<double>::infinity() : value;
}

Alteration alteration_from(const Operation& operation, std::string_view key) {
  const std::string_view unusual = operation.word("unusual");
  Alteration alteration{entity_from(operation), {{key, value_from(operation, key)}}};
  Entity& entity = alteration.entity;
  if (unusual != "ip_with_user")
    std::erase_if(entity, [&](const auto& part) { return (part.first == "ip") != (key == connection_key); });
  if (unusual == "unknown_type") entity["group"] = "a";
  if (unusual == "empty_name" && !entity.empty()) entity.begin()->second = "";
  if (unusual == "host_name") entity = {{"ip", "localhost"}};
  const std::string_view second = unusual == "unknown_key" ? unusual : operation.word("second_key");
  if (second != "none") alteration.values.emplace_back(second, operation.int32("value") + 1);
  return alteration;
}

// The API key and version of a request that carries no records.
std::pair<std::int16_t, std::int16_t> api_of(std::string_view sender) {
  if (sender == "transactional_client") return {24, 3};  // AddPartitionsToTxn
  if (sender == "verifying_broker") return {24, 4};
  if (sender == "coordinator") return {27, 1};  // WriteTxnMarkers
  return {3, 9};                                // Metadata
}

broker::ApiHandler handler_of(auto body) {
  return {.access = broker::Access::anyone(), .handle = [body](broker::RequestContext&) {
            body();
            return broker::Disposition::respond;
          }};
}

class Driver {
 public:
  Driver(ComponentRun& run, runtime::World& world) : run_{run}, world_{world} { restart(); }

  void apply(const Operation& operation) {
    const std::string_view name = operation.name();
    if (name == "set") return send(operation, alteration_from(operation, key_of(operation)));
    if (name == "remove") return remove(operation);
    if (name == "use") return use(operation);
    if (name == "wait") return wait(operation);
    if (name == "accept") return accept(operation);
    if (name == "describe") {
      return run_.result("listed {}",
                         compare_listing(metadata_.broker(), replayed_, entity_from(operation), operation.flag("strict")));
    }
    if (name == "set_accept_rate") set_accept_rate(operation.flag("cluster_wide"), operation.number("rate"));
    if (name == "catch_up") catch_up(operation.flag("from_snapshot"));
    if (name == "reload_controller") metadata_.reload_controller();
    if (name == "restart") restart();
    run_.result("done with {} entities", compare_listing(metadata_.controller(), stored_, {}, false));
  }

 private:
  [[nodiscard]] std::int64_t setting(std::string_view name) const { return run_.settings().number(name); }
  [[nodiscard]] std::int64_t now() const { return to_ms(world_.now() - started_); }
  [[nodiscard]] std::string_view key_of(const Operation& operation) const {
    return operation.word("key") == "main" ? run_.settings().word("main_key") : operation.word("key");
  }
  void pass_time(std::int64_t ms) {
    if (ms > 0) world_.sleep_until(world_.now() + milliseconds{ms});
    SQUALL_ASSERT(world_.now() == started_ + milliseconds{now()}, "the model needs whole milliseconds");
  }

  void restart() {
    quotas_.emplace(world_, config_);
    limiter_.emplace(world_, config_);
    usage_.allowances.clear();
    catch_up(true);
  }

  void catch_up(bool from_snapshot, bool settings_changed = false) {
    metadata_.catch_up(from_snapshot);
    limiter_->follow(metadata_.broker(), from_snapshot || settings_changed);
    replayed_ = stored_;
  }

  void wait(const Operation& operation) {
    constexpr std::int64_t wait_ms_max = 1'800'000;
    const std::string_view unit = operation.word("unit");
    const std::int64_t unit_ms = unit == "ms" ? 1 : unit == "minutes" ? 60'000 : usage_.window.sample_ms / 4;
    pass_time(std::min(unit == "last_throttle" ? last_throttle_ : unit_ms * operation.number("count"), wait_ms_max));
    run_.result("until {} ms", now());
  }

  void remove(const Operation& operation) {
    if (stored_.empty()) return run_.result("skipped");
    const auto& [entity, values] = *std::next(stored_.begin(), operation.number("entity") % std::ssize(stored_));
    send(operation, {entity, {{std::next(values.begin(), operation.number("key") % std::ssize(values))->first, std::nullopt}}});
  }

  void send(const Operation& operation, const Alteration& alteration) {
    alterations_.push_back(alteration);
    auto& entry = request_.entries.emplace_back();
    for (const auto& [type, name] : alteration.entity) entry.entity.push_back({std::string{type}, wire_name(name)});
    if (operation.flag("reverse_entity")) std::ranges::reverse(entry.entity);
    std::string changes;
    for (const auto& [key, value] : alteration.values) {
      entry.ops.push_back({std::string{key}, value.value_or(0), !value});
      changes += value ? fmt::format(" {}={}", key, *value) : fmt::format(" without {}", key);
    }
    if (operation.flag("send_with_next")) return run_.result("queued {}{}", alteration.entity, changes);
    request_.validate_only = operation.flag("validate_only");
    const auto expected = alter(stored_, std::exchange(alterations_, {}), request_.validate_only);
    const auto decision = raft::decide_alter_quotas(metadata_.controller(), std::exchange(request_, {}));
    run_.result("{} {}{}", to_string(expected.at(alteration.entity)), alteration.entity, changes);
    std::map<Entity, std::int16_t> codes;
    for (const auto& result : decision.response.entries) codes[from_message(result.entity)] = result.error_code;
    std::map<Entity, std::int16_t> expected_codes;
    for (const auto& [entity, error] : expected) expected_codes[entity] = to_wire(error);
    run_.expect_equal(codes, expected_codes, "error-code", "the error codes");
    run_.expect(decision.atomic, "change-not-atomic", "the records of a request may be committed separately");
    metadata_.commit(decision.records);
    compare_listing(metadata_.controller(), stored_, {}, false);
    if (!operation.flag("broker_lags")) catch_up(false);
  }

  std::size_t compare_listing(const raft::MetadataImage& image, const Quotas& quotas, const Entity& filter, bool strict) {
    protocol::DescribeClientQuotasRequest request;
    request.strict = strict;
    for (const auto& [type, name] : filter) {
      const auto match_type = static_cast<std::int8_t>(name == any_name ? 2 : name == default_name ? 1 : 0);
      request.components.push_back({std::string{type}, match_type, wire_name(name)});
    }
    auto response = raft::describe_quotas(image, request);
    run_.expect_equal(response.error_code, to_wire(filter_error(filter)), "error-code", "the error code");
    if (!response.entries) response.entries.emplace();
    Quotas found;
    for (const auto& entry : *response.entries) {
      auto& values = found[from_message(entry.entity)];
      for (const auto& value : entry.values) values[value.key] = value.value;
    }
    run_.expect_equal(found, matching(quotas, filter, strict), "listed-quotas", "the quotas");
    run_.expect_equal(response.entries->size(), found.size(), "listed-quotas", "the number of entries");
    return found.size();
  }

  void compare_delay(Duration time, Delay expected) {
    last_throttle_ = to_ms(time);
    run_.expect(last_throttle_ >= expected.least && last_throttle_ <= expected.most,
                last_throttle_ < expected.least ? "throttle-too-short" : "throttle-too-long",
                "the server throttles for {} ms, and the model for {} to {} ms", last_throttle_, expected.least, expected.most);
  }

  void use(const Operation& operation) {
    const std::string_view key = key_of(operation);
    const std::string_view address = operation.word("ip");
    const Client client{operation.word("user"), operation.word("client") == "empty" ? "" : operation.word("client"),
                        address == "::1" ? "0:0:0:0:0:0:0:1" : address};
    Allowance* const allowance = usage_.find(key == mutation_key ? stored_ : replayed_, key, client, now());
    std::int64_t amount = operation.number("amount");
    if (allowance != nullptr && operation.word("size") != "amount") {
      const std::int64_t extra = operation.word("size") == "one_more" ? 1 : 0;
      amount = std::clamp<std::int64_t>(allowance->burst() - allowance->used() + extra, 1, amount_max);
    }
    if (key == connection_key) return connect(address, allowance, std::min<std::int64_t>(amount, 20));
    auto context = connection_.request({.name = std::string{client.user}}, address);
    context.client_id = client.id;
    if (key == mutation_key)
      return mutate(operation, context, allowance, static_cast<std::int32_t>(std::min<std::int64_t>(amount, 100)));
    const std::string_view outcome = serve(operation, context, client, allowance, amount);
    run_.result("{} {} against {} of user '{}' and client '{}', throttle {} ms", outcome, amount, key, client.user, client.id,
                last_throttle_);
  }

  // A request's time counts against the next request (docs/reference/quotas.md). Requests of other nodes are exempt.
  std::string_view serve(const Operation& operation, broker::RequestContext& context, const Client& client,
                         Allowance* allowance, std::int64_t amount) {
    const std::string_view key = key_of(operation);
    const std::string_view sender = operation.word("sender");
    const bool is_follower = key == fetch_key && sender == "follower";
    const bool is_exempt = is_follower || (key == request_key && (sender == "coordinator" || sender == "verifying_broker"));
    const std::int64_t busy_ms = key == request_key ? amount : operation.number("busy_ms");
    std::tie(context.api_key, context.version) = api_of(sender);
    if (key != request_key)
      context.api_key = key == produce_key ? protocol::ProduceRequest::api_key : protocol::FetchRequest::api_key;
    context.frame = MutableBytes{frame_}.first(static_cast<std::size_t>(amount));
    const Allowance* const time = is_exempt ? nullptr : usage_.find(replayed_, request_key, client, now());
    Delay expected = time == nullptr ? Delay{} : time->delay().at_most(usage_.window.sample_ms);
    if (key != request_key && allowance != nullptr && !is_exempt) expected = expected.at_least(allowance->delay(amount));
    if (key == produce_key && allowance != nullptr) allowance->record(amount);
    bool has_records = true;
    int calls = 0;
    const auto handler = handler_of([&] {
      ++calls;
      if (is_follower) {
        context.quotas = nullptr;
        context.throttle = {};
      } else if (key == fetch_key) {
        has_records = fetch(context, allowance, amount);
        if (!has_records && allowance != nullptr) expected = expected.at_least(allowance->retry_pause());
      }
      pass_time(busy_ms);
      if (operation.number("parked_ms") > 0) context.slot.note_parked();
      pass_time(operation.number("parked_ms"));
    });
    const broker::Disposition disposition = quotas_->serve_client(metadata_.broker(), context, handler);
    run_.expect(calls == 1 && disposition == broker::Disposition::respond, "request-not-served",
                "the request was not served exactly once");
    compare_delay(context.throttle, expected);
    if (time != nullptr) usage_.find(replayed_, request_key, client, now())->record(busy_ms);
    if (is_exempt) return "exempt";
    if (last_throttle_ > 0) return has_records ? "throttled" : "withheld";
    return allowance == nullptr ? "unlimited" : "charged";
  }

  // Withheld bytes do not count. Unlike Kafka, Squall withholds nothing in an empty window (docs/reference/quotas.md).
  bool fetch(broker::RequestContext& context, Allowance* allowance, std::int64_t bytes) {
    run_.expect_equal(context.quotas == nullptr ? INT64_MAX : context.quotas->fetch_bytes_max(context),
                      allowance == nullptr ? INT64_MAX : allowance->burst(), "fetch-limit", "the largest response");
    const bool is_sent = context.quotas == nullptr || context.quotas->charge_fetch(context, bytes);
    const Delay delay = allowance == nullptr || allowance->used() == 0 ? Delay{} : allowance->delay(bytes);
    run_.expect(is_sent ? delay.least == 0 : delay.most > 0, "fetch-admission", "the server {} the records",
                is_sent ? "sends" : "withholds");
    if (is_sent && allowance != nullptr) allowance->record(bytes);
    return is_sent;
  }

  // Returns the number of topics that are over the quota.
  std::size_t submit_mutation(const Operation& operation, broker::RequestContext& context, std::int32_t topics,
                              std::int32_t partitions) {
    const std::string_view kind = operation.word("mutation");
    protocol::CreateTopicsRequest creation;
    protocol::CreateTopicsResponse created;
    protocol::DeleteTopicsRequest deletion;
    protocol::CreatePartitionsRequest addition;
    for (std::int32_t number = 1; number <= topics; ++number) {
      const std::string name = fmt::format("{}{}", kind == "create" || kind == "create_rejected" ? "new" : "old", number);
      creation.topics.emplace_back().name = name;
      creation.topics.back().num_partitions = partitions == default_partitions ? -1 : partitions;
      created.topics.emplace_back().name = name;
      created.topics.back().error_code = to_wire(kind == "create" ? ErrorCode::none : ErrorCode::invalid_config);
      deletion.topic_names.push_back(name);
      addition.topics.push_back({name, number + partitions, std::nullopt});
    }
    const auto submit = [&]<class Request>(Request& request, int first_strict_version,
                                           const typename Request::Response& response) {
      context.api_key = Request::api_key;
      context.version = static_cast<std::int16_t>(first_strict_version - operation.int32("old_version"));
      Request throttled;
      const auto handler = handler_of([&] {
        if (context.quotas == nullptr) return;
        broker::MutationCharges charges{context, default_partitions};
        charges.admit(topics_, request, throttled);
        charges.settle(response);
      });
      quotas_->serve_admin(metadata_.controller(), context, handler);
      return throttled;
    };
    if (kind == "delete") return submit(deletion, 5, {}).topic_names.size();
    if (kind == "add_partitions") return submit(addition, 3, {}).topics.size();
    return submit(creation, 6, created).topics.size();
  }

  // A topic that the controller rejects costs nothing. Squall checks the quota before the topic, and Kafka after it.
  void mutate(const Operation& operation, broker::RequestContext& context, Allowance* allowance, std::int32_t partitions) {
    const std::string_view kind = operation.word("mutation");
    const std::int32_t topics = kind == "create_rejected" ? 1 : operation.int32("topics");
    const bool is_strict = !operation.flag("old_version");
    std::size_t rejected = 0;
    for (std::int32_t number = 1; allowance != nullptr && kind != "create_existing" && number <= topics; ++number) {
      const bool is_over = is_strict && allowance->debt().most > 0;
      rejected += is_over ? 1 : 0;
      if (!is_over) allowance->take_tokens(kind == "create_rejected" ? 0 : kind == "delete" ? number : partitions);
    }
    run_.expect_equal(submit_mutation(operation, context, topics, partitions), rejected, "mutation-admission",
                      "the topics over the quota");
    compare_delay(context.throttle, allowance != nullptr && (rejected > 0 || !is_strict) ? allowance->debt() : Delay{});
    run_.result("{} {} of {} topics, throttle {} ms", rejected > 0 ? "THROTTLING_QUOTA_EXCEEDED for" : "admitted",
                rejected > 0 ? rejected : static_cast<std::size_t>(topics), topics, last_throttle_);
  }

  // A connection that is closed does not count.
  void connect(std::string_view address, Allowance* allowance, std::int64_t count) {
    std::int64_t admitted = 0;
    for (std::int64_t left = count; left > 0; --left) {
      const std::optional<Duration> held = limiter_->reject_after(address);
      const Delay expected = allowance == nullptr ? Delay{} : allowance->delay(1).at_most(usage_.window.sample_ms);
      run_.expect(!held || expected.most > 0, "connection-admission", "the server closes a connection within the quota");
      compare_delay(held.value_or(Duration{}), expected);
      if (held) continue;
      ++admitted;
      if (allowance != nullptr) allowance->record(1);
    }
    run_.result("{} {} of {} connections from {}", admitted < count ? "closed all but" : "admitted", admitted, count, address);
  }

  void set_accept_rate(bool cluster_wide, std::int64_t rate) {
    (cluster_wide ? cluster_accept_rate_ : own_accept_rate_) = rate;
    metadata_.commit({protocol::ConfigRecord{std::to_underlying(raft::ConfigResource::broker), cluster_wide ? "" : "1",
                                             "max.connection.creation.rate",
                                             rate > 0 ? std::optional{std::to_string(rate)} : std::nullopt}});
    catch_up(false, true);
  }

  void accept(const Operation& operation) {
    const std::string_view name = operation.word("listener");
    broker::ListenerState listener;
    listener.config.name = name;
    if (name == "CONTROLLER") listener.kind = broker::ListenerKind::controller;
    std::int64_t rate = own_accept_rate_ > 0       ? own_accept_rate_
                        : cluster_accept_rate_ > 0 ? cluster_accept_rate_
                                                   : setting("broker_accept_rate");
    if (name == "CONTROLLER" || operation.flag("inter_broker")) rate = 0;
    for (std::int64_t left = operation.number("count"); left > 0; --left) {
      const Delay for_broker = usage_.accept("broker", rate, now());
      const Delay for_listener = usage_.accept(name, name == "LIMITED" ? setting("listener_accept_rate") : 0, now());
      compare_delay(limiter_->accept_delay(listener, operation.flag("inter_broker")), for_broker.at_least(for_listener));
    }
    run_.result("{} with a pause of {} ms", last_throttle_ > 0 ? "delayed" : "accepted", last_throttle_);
  }

  ComponentRun& run_;
  runtime::World& world_;
  Instant started_ = world_.now();
  broker::BrokerConfig config_ = config_for(run_.settings());
  raft::MetadataImage topics_ = image_with_topics();
  acls_search::MetadataReplicas metadata_{run_};
  acls_search::StubConnection connection_{world_};
  std::optional<broker::ClientQuotas> quotas_;
  std::optional<broker::ConnectionLimiter> limiter_;
  std::vector<MutableBytes::value_type> frame_ = std::vector<MutableBytes::value_type>(amount_max);
  protocol::AlterClientQuotasRequest request_;  // holds the queued `alterations_`
  std::int64_t last_throttle_ = 0;

  std::vector<Alteration> alterations_;
  Quotas stored_;
  Quotas replayed_;  // by the broker
  std::int64_t own_accept_rate_ = 0;
  std::int64_t cluster_accept_rate_ = 0;
  UsageModel usage_{{setting("samples"), setting("sample_seconds") * 1000},
                    {setting("mutation_samples"), setting("mutation_sample_seconds") * 1000}};
};

}  // namespace

void run_operations(ComponentRun& run) {
  SimulatedNode machine{run};
  machine.run([&](runtime::World& world) {
    Driver driver{run, world};
    while (const Operation* operation = run.next()) driver.apply(*operation);
  });
}

}  // namespace squall::components::quotas_search
