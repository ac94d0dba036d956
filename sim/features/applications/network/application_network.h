// Carries the TCP connections of programs over the simulated network, to brokers and to other applications.
//
// Fibers of a program's node move its bytes, so every network fault applies, and a paused node moves nothing. The node must
// have a process while the program runs. Several programs may share a node, such as a replica and its readiness command.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "sim/features/applications/network/network_services.h"
#include "sim/model/node_index.h"
#include "sim/programs/host.h"
#include "sim/record/input_fate.h"

namespace squall::scenarios {

class ClusterRun;
class TrafficWatch;
struct Plan;

struct NetworkApplication {
  std::string name;
  std::uint16_t port = 0;  // 0: it declares none
};

// A point in a Kafka request's life at which a fault can be triggered. The views are valid only during the call.
struct RequestMoment {
  enum class Kind : std::uint8_t {
    before_request,   // the program has written the request, and no byte of it has left the node
    before_response,  // the response has reached the node, and the program cannot read it yet
    after_response,   // the response is in the program's socket
  };

  Kind kind{};
  std::int16_t api_key = 0;
  std::string_view client_id;
  NodeIndex broker = 0;
  ByteView request;   // without its size
  ByteView response;  // likewise; empty for `before_request`
};

struct ProgramNetworkOptions {
  NodeIndex node = 0;
  std::size_t application = 0;  // an index; it also chooses the Kafka user
  std::size_t replica = 0;      // from 0
  // False for a setup, readiness, check or outcome command. Its requests are not monitored, and its ports are private.
  bool is_replica = true;
  // May be empty. It may run on a fiber of the node, so it must not kill the node itself: it schedules that with no delay and
  // returns true. The request or response then waits until the clock has moved, and is dropped if the program has been killed.
  std::function<bool(const RequestMoment&)> on_moment{};
  // Called once for each distinct problem: a connection to something outside the run, or a wrong security setting.
  std::function<void(const supervisor::Problem&)> on_problem{};
};

// The network of one program, across its restarts. Destroy it before the program.
class ProgramNetwork {
 public:
  virtual ~ProgramNetwork() = default;

  // Call it before each `Program::start`. Returns variables for the program: BOOTSTRAP_SERVERS and its aliases, PORT,
  // NAME_HOST and NAME_PORT of each application with a port, and the security settings.
  [[nodiscard]] virtual std::expected<std::map<std::string, std::string>, std::string> starting() = 0;
  // Call it after an exit or a kill, and before a crash of the node. While the node runs, bytes that the program has written
  // still leave, as they do from a kernel.
  virtual void ended() = 0;
  // Whether the program accepts connections on its declared port.
  [[nodiscard]] virtual bool is_listening() = 0;
  // Its address in virtual time.
  [[nodiscard]] virtual std::uint32_t ip() const = 0;
  // Call it after `ended`. With [kubernetes], the replica gets a new address.
  virtual void replace_pod() = 0;
  // Connects to a port of the program from its own machine, as a kubelet does. Empty if it does not listen there.
  [[nodiscard]] virtual std::optional<supervisor::ConnectionId> connect_locally(std::uint16_t port) = 0;

  // Forward these calls of the `supervisor::ProgramListener`.
  virtual void listening(std::uint16_t port, bool is_listening) = 0;
  virtual void connecting(supervisor::ConnectionId connection, supervisor::Address to) = 0;
  virtual void received(supervisor::ConnectionId connection, ByteView bytes) = 0;
  virtual void input_ended(supervisor::ConnectionId connection) = 0;
  virtual void closed(supervisor::ConnectionId connection) = 0;
};

// Destroy each `ProgramNetwork` first. The nodes' fibers may outlive both.
class ApplicationNetwork {
 public:
  // The arguments must outlive it. `traffic` sees the Kafka requests of all replicas.
  ApplicationNetwork(ClusterRun& run, supervisor::Host& host, std::vector<NetworkApplication> applications,
                     TrafficWatch& traffic);
  ~ApplicationNetwork();
  ApplicationNetwork(const ApplicationNetwork&) = delete;
  ApplicationNetwork& operator=(const ApplicationNetwork&) = delete;

  // Each replica's name leads to its pod again.
  void heal();

  // For `HostOptions::host_names`: "kafka", the brokers, each application, and its replicas as NAME-1, NAME-2 and so on.
  [[nodiscard]] static std::map<std::string, std::uint32_t> host_names(const Plan& plan,
                                                                       const std::vector<NetworkApplication>& applications);
  // For `Host::add_program`.
  [[nodiscard]] static std::uint32_t ip_of(std::size_t application, std::size_t replica);

  [[nodiscard]] std::unique_ptr<ProgramNetwork> add(supervisor::Program& program, ProgramNetworkOptions options);
  [[nodiscard]] NetworkServices& services();
  // Wraps the layer of each connection from a replica to an application or a stub, which `service` names.
  using CallObserver =
      std::function<std::unique_ptr<RelayLayer>(std::unique_ptr<RelayLayer>, const std::string& service, ServiceCall peers)>;
  void observe_calls(CallObserver observer);
  // The declared port of a replica, on the simulated network.
  [[nodiscard]] runtime::Endpoint endpoint_of(std::size_t application, std::size_t replica) const;
  // The ports that each application has listened on. Only virtual time shows undeclared ones.
  [[nodiscard]] const std::map<std::string, std::set<std::uint16_t>>& listened_ports() const;

 private:
  struct State;
  class Member;

  void renew_tokens(const std::string& outer_directory);

  std::shared_ptr<State> state_;  // timers have weak pointers
};

}  // namespace squall::scenarios
