// A chroot: all that a session knows of the tree stands below one znode, and who uses the session need not know it. Paths get
// it in front on their way to the servers, and lose it on their way back.
#pragma once

#include <string>
#include <string_view>
#include <variant>

namespace squall::zookeeper {

// The chroot itself is "/" within it.
[[nodiscard]] inline std::string add_chroot(std::string_view chroot, const std::string& path) {
  return path == "/" ? std::string{chroot} : std::string{chroot} + path;
}
// A path that is not below it stays as it is.
[[nodiscard]] inline std::string remove_chroot(std::string_view chroot, const std::string& path) {
  if (path == chroot) return "/";
  const bool below = path.starts_with(chroot) && path[chroot.size()] == '/';
  return below ? path.substr(chroot.size()) : path;
}

// Every path in a request.
template <class Request>
void into_chroot(std::string_view chroot, Request& request) {
  if constexpr (requires { request.path; }) request.path = add_chroot(chroot, request.path);
  if constexpr (requires { request.operations; }) {
    for (auto& operation : request.operations) std::visit([&](auto& each) { into_chroot(chroot, each); }, operation);
  }
}
// Every path in a response or an event.
template <class Response>
void out_of_chroot(std::string_view chroot, Response& response) {
  if constexpr (requires { response.path; }) response.path = remove_chroot(chroot, response.path);
  if constexpr (requires { response.results; }) {
    for (auto& result : response.results) std::visit([&](auto& each) { out_of_chroot(chroot, each); }, result);
  }
}

}  // namespace squall::zookeeper
