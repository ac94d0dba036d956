#include "sim/features/applications/network/application_network.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <set>
#include <utility>
#include <variant>

#include "core/base/assert.h"
#include "sim/engine/cluster_run.h"
#include "sim/features/applications/network/client_credentials.h"
#include "sim/features/applications/network/kafka_tap.h"
#include "sim/features/applications/network/pod_addresses.h"
#include "sim/features/applications/network/routes.h"
#include "sim/features/applications/traffic/traffic_watch.h"
#include "sim/programs/gaps.h"
#include "sim/scenario/language/application_spec.h"
#include "sim/scenario/language/met_errors.h"
#include "sim/world/simulation.h"

namespace squall::scenarios {
namespace {

constexpr std::array bootstrap_variable_names{"BOOTSTRAP_SERVERS", "KAFKA_BOOTSTRAP_SERVERS", "KAFKA_BROKERS",
                                              "SPRING_KAFKA_BOOTSTRAP_SERVERS"};
constexpr std::size_t network_problems_max = 20;  // for each program
constexpr Duration program_accept_retry = std::chrono::milliseconds{1};

std::size_t routed_broker_count(const Plan& plan) {
  return static_cast<std::size_t>(std::ranges::count_if(plan.servers, &ServerPlan::is_broker));
}

}  // namespace

struct ApplicationNetwork::State {
  struct Replica {
    std::uint16_t listen_port = 0;
    std::uint32_t starts = 0;
    runtime::Endpoint endpoint{};
  };

  ClusterRun& run;
  supervisor::Host& host;
  std::vector<NetworkApplication> applications;
  TrafficWatch& traffic;
  RouteTable routes{routed_broker_count(run.cluster.plan), applications.size()};
  std::unique_ptr<ClientCredentials> credentials{};
  std::expected<void, std::string> credential_files{};
  std::map<std::pair<std::size_t, std::size_t>, Replica> replicas{};
  TrafficConnectionId last_connection = 0;
  NetworkServices services{host, host_names(run.cluster.plan, applications)};
  std::map<std::string, std::set<std::uint16_t>> listened_ports{};
  std::vector<const Member*> members{};
  CallObserver observe_calls{};
  std::unique_ptr<PodAddresses> pods{};  // only with [kubernetes], in virtual time
};

class ApplicationNetwork::Member final : public ProgramNetwork {
 public:
  Member(State& state, supervisor::Program& program, ProgramNetworkOptions options)
      : state_{state},
        cluster_{state.run.cluster},
        program_{program},
        options_{std::move(options)},
        application_{state.applications.at(options_.application)},
        replica_{state.replicas[{options_.application, options_.replica}]},
        routed_{state.routes.add({options_.node, options_.application, options_.replica, options_.is_replica})} {
    state.members.push_back(this);
    if (cluster_.scenario.kubernetes) cluster_.target.simulated_world()->network().bypass_names(options_.node);
    if (application_.port == 0) return;
    if (replica_.listen_port == 0) replica_.listen_port = state.host.listen_port(application_.port);
    if (options_.is_replica)
      replica_.endpoint = {cluster_.node_names.at(options_.node), state.routes.port_of(routed_, application_.port).simulated};
  }
  ~Member() override {
    Member::ended();
    state_.routes.remove(routed_);
    std::erase(state_.members, this);
  }
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  [[nodiscard]] std::expected<Variables, std::string> starting() override {
    ended();
    if (!state_.credential_files) return std::unexpected(state_.credential_files.error());
    Variables variables = state_.credentials ? state_.credentials->variables(application_.name) : Variables{};
    // The authority's key is public, so it becomes a default only where no real server can be reached.
    if (const auto authority = variables.find("KAFKA_SSL_CA_LOCATION"); authority != variables.end() && !is_real_time()) {
      variables.insert({{"SSL_CERT_FILE", authority->second}, {"NODE_EXTRA_CA_CERTS", authority->second}});
    }
    if (const auto routed = route_brokers(variables); !routed) return std::unexpected(routed.error());
    if (const auto routed = route_applications(variables); !routed) return std::unexpected(routed.error());
    if (const auto routed = state_.services.add_variables(program_, variables); !routed) return std::unexpected(routed.error());
    if (options_.is_replica) ++replica_.starts;
    if (options_.is_replica && state_.pods) state_.pods->started(options_.application, options_.replica);
    // In real time the host cannot tell when a program listens.
    if (options_.is_replica && application_.port != 0 && is_real_time()) listening(application_.port, true);
    return variables;
  }

  void ended() override {
    while (!relays_.empty()) find(relays_.begin()->first)->killed();
    while (!acceptors_.empty()) listening(acceptors_.begin()->first, false);
  }

  [[nodiscard]] bool is_listening() override {
    if (!acceptors_.contains(application_.port)) return false;
    if (!is_real_time()) return true;
    const auto probe = program_.connect(replica_.listen_port, {});
    if (probe) program_.close(*probe, false);
    return probe.has_value();
  }

  [[nodiscard]] std::uint32_t ip() const override {
    return state_.pods ? state_.pods->ip_of(options_.application, options_.replica)
                       : ip_of(options_.application, options_.replica);
  }

  void replace_pod() override {
    if (state_.pods) state_.pods->replace(options_.application, options_.replica);
  }

  [[nodiscard]] std::optional<supervisor::ConnectionId> connect_locally(std::uint16_t port) override {
    if (is_real_time()) return program_.connect(port == application_.port ? replica_.listen_port : port, {});
    constexpr std::uint16_t first_ephemeral_port = 32'768;
    const auto from = static_cast<std::uint16_t>(first_ephemeral_port + (local_connections_++ % 28'000));
    return program_.connect(port, {routed_ip(options_.application + 1, kubelet_member), from});
  }

  void listening(std::uint16_t port, bool is_open) override {
    RoutedPort& routed = state_.routes.port_of(routed_, port);
    if (std::exchange(routed.is_open, is_open) == is_open) return;
    if (options_.is_replica) state_.listened_ports[application_.name].insert(port);
    if (is_open) return start_acceptor(port, routed.simulated);
    if (const auto acceptor = acceptors_.at(port).lock()) {
      acceptor->is_wanted = false;
      acceptor->world->cancel(acceptor->fiber);
    }
    acceptors_.erase(port);
  }

  void connecting(supervisor::ConnectionId connection, supervisor::Address to) override {
    if (!cluster_.target.has_process(options_.node)) return program_.refuse(connection, ENETUNREACH);
    const auto [fixed, is_reassigned] = state_.pods ? state_.pods->destination_of(to) : PodAddresses::Destination{to};
    if (is_reassigned && options_.is_replica)
      state_.traffic.met_error(cluster_.plan.applications[options_.application].name, met::new_address);
    if (!fixed)
      return add_relay(connection, std::make_unique<RelayLayer>())
          ->connect({std::string{sim::silent_host}, to.port}, state_.host.mode());
    const RouteTable::Route route = state_.routes.find(routed_, *fixed);
    if (const auto* broker = std::get_if<RouteTable::ToBroker>(&route)) {
      const ServerNode& server = cluster_.servers.at(broker->index);
      const auto relay = add_relay(connection, tap_for(server));
      return relay->connect(cluster_.target.endpoint(server.node, ListenerKind::client), state_.host.mode());
    }
    if (const auto* peer = std::get_if<RouteTable::ToProgram>(&route)) {
      const Member* const callee =
          *std::ranges::find(state_.members, peer->node, [](const Member* one) { return one->options_.node; });
      const auto relay = add_relay(
          connection, observed(std::make_unique<RelayLayer>(), callee->application_.name, cluster_.node_names.at(peer->node)));
      return relay->connect({cluster_.node_names.at(peer->node), peer->simulated_port}, state_.host.mode());
    }
    if (NetworkServices::Entry* const service = state_.services.find(to)) {
      if (const std::string& remedy = service->service.localhost_remedy; !remedy.empty() && to.ip != service->ip) {
        program_.refuse(connection, ECONNREFUSED);
        return report({.kind = supervisor::Problem::Kind::client_settings,
                       .what = fmt::format("it tried to connect to {}, where nothing listened", to.to_string()),
                       .remedy = remedy});
      }
      const auto endpoint = service->admit();
      const std::string& name = service->service.hosts.front();
      std::unique_ptr<RelayLayer> layer = observed(NetworkServices::make_layer(), name, name);
      if (!endpoint) layer->connect_failed();
      if (!endpoint) return program_.refuse(connection, ECONNREFUSED);
      return add_relay(connection, std::move(layer))->connect(*endpoint, state_.host.mode());
    }
    program_.refuse(connection, ECONNREFUSED);
    if (!std::holds_alternative<RouteTable::Outside>(route)) return note_refusal(to.port);
    supervisor::touch_gap<"virtual-time-closed-network">();
    report({.kind = supervisor::Problem::Kind::outside_connection,
            .what = fmt::format("it tried to connect to {}, which is outside the run", to.to_string()),
            .remedy = fmt::format("use $BOOTSTRAP_SERVERS for Kafka; add another service as an [[application]] with port = {}, "
                                  "replace it with a [[stub]] or --http-stub http://HOST:PORT, or reach it with --time real",
                                  to.port)});
  }

  void received(supervisor::ConnectionId connection, ByteView bytes) override {
    if (const auto relay = find(connection)) relay->received(bytes);
  }

  void input_ended(supervisor::ConnectionId connection) override {
    if (const auto relay = find(connection)) relay->input_ended();
  }

  void closed(supervisor::ConnectionId connection) override {
    if (const auto relay = find(connection)) relay->closed();
  }

 private:
  // Its fiber owns it, and uses the member only while it is wanted.
  struct Acceptor {
    runtime::World* world = nullptr;
    runtime::FiberId fiber;
    bool is_wanted = true;
  };

  [[nodiscard]] bool is_real_time() const { return state_.host.mode() == supervisor::TimeMode::real_time; }

  [[nodiscard]] std::shared_ptr<ByteRelay> find(supervisor::ConnectionId connection) const {
    const auto found = relays_.find(connection);
    return found == relays_.end() ? nullptr : found->second;
  }

  [[nodiscard]] std::expected<void, std::string> route_brokers(Variables& variables) {
    // If the first brokers may all be removed, clients must know their replacements.
    const bool replaces = std::ranges::count(cluster_.plan.faults, FaultKind::remove_broker, &FaultSpec::kind) > 0;
    std::string bootstrap;
    brokers_.clear();
    for (const ServerNode& server : cluster_.servers) {
      if (!server.plan->is_broker) break;
      const auto address = program_.route({.port = static_cast<std::uint16_t>(first_routed_broker_port + brokers_.size())});
      if (!address) return std::unexpected(address.error());
      brokers_.push_back({server.plan->id, server.name, address->port});
      if (state_.pods) brokers_.back() = {server.plan->id, server.name, first_routed_broker_port, server.name};
      if (!server.absent || server.lost || (replaces && server.plan->added))
        bootstrap += (bootstrap.empty() ? "" : ",") + address->to_string();
    }
    for (const char* name : bootstrap_variable_names) variables[name] = bootstrap;
    return {};
  }

  [[nodiscard]] std::expected<void, std::string> route_applications(Variables& variables) {
    for (std::size_t index = 0; index < state_.applications.size(); ++index) {
      const NetworkApplication& other = state_.applications[index];
      if (other.port == 0) continue;
      const auto address = program_.route({routed_ip(index + 1, 0), other.port});
      if (!address) return std::unexpected(address.error());
      const std::string text = address->to_string();
      variables[variable_prefix(other.name) + "_HOST"] = text.substr(0, text.find(':'));
      variables[variable_prefix(other.name) + "_PORT"] = std::to_string(address->port);
    }
    if (application_.port != 0) variables["PORT"] = std::to_string(replica_.listen_port);
    return {};
  }

  [[nodiscard]] std::unique_ptr<RelayLayer> tap_for(const ServerNode& broker) {
    const auto on_mistake = [this](const ClientMistake& mistake) {
      report({.kind = supervisor::Problem::Kind::client_settings, .what = mistake.what, .remedy = mistake.remedy});
    };
    return make_kafka_tap({.run = state_.run,
                           .broker = broker,
                           .addresses = brokers_,
                           .credentials = state_.credentials.get(),
                           .traffic = options_.is_replica ? &state_.traffic : nullptr,
                           .connection = ++state_.last_connection,
                           .source = {application_.name, cluster_.node_names.at(options_.node), replica_.starts},
                           .on_moment = options_.on_moment,
                           .on_mistake = on_mistake});
  }

  [[nodiscard]] std::unique_ptr<RelayLayer> observed(std::unique_ptr<RelayLayer> layer, const std::string& service,
                                                     const std::string& callee) const {
    if (!state_.observe_calls || !options_.is_replica) return layer;
    return state_.observe_calls(std::move(layer), service, {cluster_.node_names.at(options_.node), callee});
  }

  // Applications may share a port, which then names none.
  void note_refusal(std::uint16_t port) const {
    if (std::ranges::count(state_.applications, port, &NetworkApplication::port) != 1) return;
    const std::string& name = std::ranges::find(state_.applications, port, &NetworkApplication::port)->name;
    observed(std::make_unique<RelayLayer>(), name, name)->connect_failed();
  }

  [[nodiscard]] std::shared_ptr<ByteRelay> add_relay(supervisor::ConnectionId connection, std::unique_ptr<RelayLayer> layer) {
    SQUALL_ASSERT(!relays_.contains(connection), "a program never reuses the id of a connection");
    return relays_[connection] =
               std::make_shared<ByteRelay>(cluster_.target.world(options_.node), program_, connection, std::move(layer),
                                           [this, connection] { relays_.erase(connection); });
  }

  void start_acceptor(std::uint16_t port, std::uint16_t simulated_port) {
    runtime::World& world = cluster_.target.world(options_.node);
    const auto acceptor = std::make_shared<Acceptor>();
    acceptors_[port] = acceptor;
    acceptor->world = &world;
    acceptor->fiber = world.spawn("relay-accept", [this, &world, acceptor, port, simulated_port] {
      auto listener = world.listen({"", simulated_port});
      while (!listener) {  // the previous fiber of this port has yet to end
        world.sleep_until(world.now() + ByteRelay::fault_window);
        listener = world.listen({"", simulated_port});
      }
      while (acceptor->is_wanted) {
        auto accepted = (*listener)->accept();
        if (!accepted) world.sleep_until(world.now() + program_accept_retry);
        if (accepted && acceptor->is_wanted) pass_to_program(port, std::move(*accepted));
      }
    });
  }

  // The socket that has connected, if it is on this machine or has named this replica. Any other peer appears as 127.0.0.1, as
  // behind a proxy. Services such as PostgreSQL and Redis trust only that address by default.
  [[nodiscard]] const supervisor::SocketState* direct_peer(const runtime::Connection& accepted) const {
    const std::uint32_t own_ip = ip();
    for (const Member* const member : state_.members) {
      if (cluster_.node_names.at(member->options_.node) != accepted.peer().host) continue;
      for (const auto& [id, relay] : member->relays_) {
        const supervisor::SocketState* const origin = relay->origin_of(accepted);
        if (origin == nullptr) continue;
        const bool is_local = member->options_.node == options_.node && supervisor::is_loopback(origin->peer.ip);
        if (is_local || origin->peer.ip == own_ip) return origin;
        supervisor::touch_gap<"virtual-time-peer-address">();
      }
    }
    return nullptr;
  }

  void pass_to_program(std::uint16_t port, std::unique_ptr<runtime::Connection> connection) {
    const supervisor::SocketState* const peer = direct_peer(*connection);
    const auto id = peer != nullptr
                        ? program_.connect_to(peer->peer, peer->local)
                        : program_.connect(is_real_time() ? replica_.listen_port : port, {.port = connection->peer().port});
    if (id) add_relay(*id, std::make_unique<RelayLayer>())->adopt(std::move(connection));
  }

  void report(const supervisor::Problem& problem) {
    if (problems_.size() >= network_problems_max || !problems_.insert(problem.what).second) return;
    if (options_.on_problem) options_.on_problem(problem);
  }

  State& state_;
  Cluster& cluster_;
  supervisor::Program& program_;
  ProgramNetworkOptions options_;
  const NetworkApplication& application_;
  State::Replica& replica_;
  RoutedProgram& routed_;
  std::vector<BrokerPort> brokers_;
  std::map<supervisor::ConnectionId, std::shared_ptr<ByteRelay>> relays_;  // those that are open at the program's end
  std::map<std::uint16_t, std::weak_ptr<Acceptor>> acceptors_;             // Invariant: one for each open port
  std::set<std::string> problems_;
  std::uint32_t local_connections_ = 0;
};

void ApplicationNetwork::heal() {
  if (state_->pods) state_->pods->heal();
}

ApplicationNetwork::ApplicationNetwork(ClusterRun& run, supervisor::Host& host, std::vector<NetworkApplication> applications,
                                       TrafficWatch& traffic)
    : state_{std::make_shared<State>(State{run, host, std::move(applications), traffic})} {
  const Plan& plan = run.cluster.plan;
  if (run.cluster.scenario.kubernetes && host.mode() == supervisor::TimeMode::virtual_time)
    state_->pods = std::make_unique<PodAddresses>(run.cluster, host);
  if (!plan.security) return;
  const std::string directory = host.run_directory() + "/credentials";
  state_->credentials = std::make_unique<ClientCredentials>(plan, *plan.security, directory);
  state_->credential_files = state_->credentials->write_files(host.outer_path(directory));
  // In real time, a program could read a half-written file.
  if (plan.security->token_lifetime > Duration{} && host.mode() == supervisor::TimeMode::virtual_time)
    renew_tokens(host.outer_path(directory));
}

// As the kubelet renews a projected token, long before it expires.
void ApplicationNetwork::renew_tokens(const std::string& outer_directory) {
  Cluster& cluster = state_->run.cluster;
  state_->credentials->write_tokens(outer_directory, cluster.control_world().wall_now());
  cluster.target.after(std::max<Duration>(cluster.plan.security->token_lifetime / 4, std::chrono::milliseconds{250}),
                       [this, outer_directory, alive = std::weak_ptr{state_}] {
                         if (!alive.expired()) renew_tokens(outer_directory);
                       });
}

ApplicationNetwork::~ApplicationNetwork() = default;

std::map<std::string, std::uint32_t> ApplicationNetwork::host_names(const Plan& plan,
                                                                    const std::vector<NetworkApplication>& applications) {
  std::map<std::string, std::uint32_t> names{{"kafka", routed_ip(0, 0)}};
  for (std::size_t broker = 0; broker < routed_broker_count(plan); ++broker) {
    names[plan.servers[broker].name] = routed_ip(0, broker + 1);
  }
  for (std::size_t index = 0; index < applications.size(); ++index) {
    names[applications[index].name] = routed_ip(index + 1, 0);
    for (std::int64_t replica = 0; replica < application_replicas_max; ++replica) {
      names.emplace(replica_name(applications[index].name, replica + 1), ip_of(index, static_cast<std::size_t>(replica)));
    }
  }
  return names;
}

std::uint32_t ApplicationNetwork::ip_of(std::size_t application, std::size_t replica) {
  return routed_ip(application + 1, replica + 1);
}

NetworkServices& ApplicationNetwork::services() { return state_->services; }

void ApplicationNetwork::observe_calls(CallObserver observer) { state_->observe_calls = std::move(observer); }

runtime::Endpoint ApplicationNetwork::endpoint_of(std::size_t application, std::size_t replica) const {
  return state_->replicas.at({application, replica}).endpoint;
}

const std::map<std::string, std::set<std::uint16_t>>& ApplicationNetwork::listened_ports() const {
  return state_->listened_ports;
}

std::unique_ptr<ProgramNetwork> ApplicationNetwork::add(supervisor::Program& program, ProgramNetworkOptions options) {
  return std::make_unique<Member>(*state_, program, std::move(options));
}

}  // namespace squall::scenarios
