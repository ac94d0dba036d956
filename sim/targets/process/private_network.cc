#include "sim/targets/process/private_network.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <fstream>
#include <system_error>

#include "core/runtime/deadline.h"
#include "sim/programs/real/child_process.h"
#include "sim/targets/launch/run_directory.h"

namespace squall::scenarios {
namespace {

constexpr std::string_view client_subnet = "10.76.0.0/16";
constexpr std::string_view client_link = "10.75.0";
constexpr std::string_view counter_prefix = "fault";
constexpr Duration network_tool_poll = std::chrono::milliseconds{2};
constexpr Duration network_tool_limit = std::chrono::seconds{60};

// The first three bytes of the addresses on a server's link. The router is .1, and the server .2.
std::string server_link(std::size_t server) { return fmt::format("10.{}.{}", 77 + (server / 256), server % 256); }

bool write_kernel_setting(const char* path, const std::string& text) {
  return static_cast<bool>(std::ofstream{path} << text << std::flush);
}

runtime::UniqueFd current_network_namespace() {
  return runtime::UniqueFd{open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC)};
}

// Moves the thread into a new namespace. Invalid on failure.
runtime::UniqueFd enter_new_network_namespace() {
  return unshare(CLONE_NEWNET) == 0 ? current_network_namespace() : runtime::UniqueFd{};
}

// The user becomes root there, so that `ip` and `nft` keep their capabilities.
bool enter_user_namespace() {
  const std::string user = fmt::format("0 {} 1", geteuid());
  const std::string group = fmt::format("0 {} 1", getegid());
  return unshare(CLONE_NEWUSER) == 0 && write_kernel_setting("/proc/self/setgroups", "deny") &&
         write_kernel_setting("/proc/self/uid_map", user) && write_kernel_setting("/proc/self/gid_map", group);
}

std::string script_for_node_link(std::string_view link) {
  return fmt::format("link set lo up\naddress add {0}.2/24 dev eth0\nlink set eth0 up\nroute add default via {0}.1\n", link);
}

std::string script_for_router_link(std::string_view name, std::string_view link, int peer) {
  return fmt::format(
      "link add {0} type veth peer name eth0 netns /proc/{2}/fd/{3}\naddress add {1}.1/24 dev {0}\nlink set {0} up\n", name,
      link, getpid(), peer);
}

}  // namespace

std::expected<std::unique_ptr<PrivateNetwork>, std::string> PrivateNetwork::create(std::size_t servers, std::string directory) {
  for (const std::string tool : {"ip", "nft"}) {
    if (supervisor::find_executable(tool)) continue;
    return std::unexpected(fmt::format("partitions need the program {}; install the packages iproute2 and nftables", tool));
  }
  auto network = std::make_unique<PrivateNetwork>(std::move(directory));
  if (auto created = network->create_namespaces(servers); !created) return std::unexpected(created.error());
  return network;
}

std::expected<void, std::string> PrivateNetwork::create_namespaces(std::size_t servers) {
  const auto failure = [](std::string_view what) {
    return std::unexpected(
        fmt::format("partitions need private network namespaces, but {} failed: {}; allow unprivileged user namespaces, or run "
                    "as root (in a container, with CAP_SYS_ADMIN and CAP_NET_ADMIN)",
                    what, std::generic_category().message(errno)));
  };
  original_ = current_network_namespace();
  router_ = enter_new_network_namespace();
  if (!router_ && errno == EPERM) {
    if (!enter_user_namespace()) return failure("creating a user namespace");
    router_ = enter_new_network_namespace();
  }
  if (!router_) return failure("creating one");
  // Invariant: from here on the thread is never in the host's namespace, so no setting or rule can reach the host.
  if (!write_kernel_setting("/proc/sys/net/ipv4/ip_forward", "1")) return failure("enabling forwarding in one");
  while (servers_.size() < servers) {
    servers_.push_back(enter_new_network_namespace());
    if (!servers_.back()) return failure("creating one");
  }
  clients_ = enter_new_network_namespace();
  if (!clients_) return failure("creating one");
  return {};
}

// This fails in a user namespace. The process then keeps the clients' namespace, whose loopback serves later runs.
PrivateNetwork::~PrivateNetwork() {
  if (router_) (void)setns(original_.get(), CLONE_NEWNET);
}

std::string PrivateNetwork::server_address(std::size_t server) { return server_link(server) + ".2"; }

std::string PrivateNetwork::client_address(NodeIndex client) {
  return fmt::format("10.76.{}.{}", client / 254, (client % 254) + 1);
}

std::expected<void, std::string> PrivateNetwork::run_script(runtime::World& world, const std::string& tool, int where,
                                                            const std::string& script) {
  const std::string file = directory_ + "/network.script";
  if (auto written = write_node_file(file, script); !written) return written;
  if (auto emptied = write_node_file(output_file(), ""); !emptied) return emptied;
  auto child = supervisor::ChildProcess::start({.command = {tool, tool == "ip" ? "-batch" : "-f", file},
                                                .directory = directory_,
                                                .output = output_file(),
                                                .network_namespace = where});
  if (!child) return std::unexpected(child.error());
  for (const Instant limit = world.now() + network_tool_limit; world.now() < limit;) {
    const std::optional<supervisor::ExitStatus> status = child->exit_status();
    if (status && status->succeeded()) return {};
    if (status) {
      return std::unexpected(fmt::format("{} {} in the private network:{}", tool, status->to_string(),
                                         supervisor::last_lines_of(output_file(), 5)));
    }
    runtime::sleep_for(world, network_tool_poll);
  }
  return std::unexpected(tool + " hangs in the private network");
}

std::expected<void, std::string> PrivateNetwork::connect_nodes(runtime::World& world) {
  std::string router = script_for_router_link("clients", client_link, clients_.get());
  router += fmt::format("route add {} via {}.2\n", client_subnet, client_link);
  for (std::size_t server = 0; server < servers_.size(); ++server) {
    router += script_for_router_link(fmt::format("server{}", server), server_link(server), namespace_of(server));
  }
  auto done = run_script(world, "ip", router_.get(), router);
  const std::string clients = script_for_node_link(client_link) + fmt::format("route add local {} dev lo\n", client_subnet);
  if (done) done = run_script(world, "ip", clients_.get(), clients);
  for (std::size_t server = 0; done && server < servers_.size(); ++server) {
    done = run_script(world, "ip", namespace_of(server), script_for_node_link(server_link(server)));
  }
  return done ? set_cuts(world, {}) : done;
}

std::expected<void, std::string> PrivateNetwork::set_cuts(runtime::World& world, const std::vector<LinkCut>& cuts) {
  std::string script =
      "add table ip squall\nadd chain ip squall cuts { type filter hook forward priority 0; }\nflush chain ip squall cuts\n";
  for (const LinkCut& cut : cuts) {
    const auto rule = [&](const std::string& from, const std::string& to) {
      return fmt::format("add rule ip squall cuts ip saddr {} ip daddr {} meta l4proto tcp counter name {}{} {}\n", from, to,
                         counter_prefix, cut.fault, cut.refuses ? "reject with tcp reset" : "drop");
    };
    script += fmt::format("add counter ip squall {}{}\n", counter_prefix, cut.fault) + rule(cut.from, cut.to);
    if (cut.both_ways) script += rule(cut.to, cut.from);
  }
  return run_script(world, "nft", router_.get(), script);
}

// nft prints each one as `counter fault7 { packets 12 bytes 720 }`.
std::expected<std::map<FaultId, std::uint64_t>, std::string> PrivateNetwork::stopped_packets(runtime::World& world) {
  if (auto listed = run_script(world, "nft", router_.get(), "list counters\n"); !listed) return std::unexpected(listed.error());
  std::map<FaultId, std::uint64_t> packets;
  std::ifstream output{output_file()};
  FaultId fault = 0;
  for (std::string word; output >> word;) {
    if (word.starts_with(counter_prefix))
      (void)std::from_chars(word.data() + counter_prefix.size(), word.data() + word.size(), fault);
    if (word == "packets" && fault != 0) output >> packets[fault];
  }
  return packets;
}

}  // namespace squall::scenarios
