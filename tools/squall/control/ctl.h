// `squall ctl`: a command-line client of the control API.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "core/base/json.h"
#include "tools/squall/control/loopback_http.h"

namespace squall::tools {

struct CtlArguments {
  std::vector<std::string> words;  // the action and its arguments
  std::string url;                 // empty: from the environment
  bool json = false;
};

// Returns the exit code: 0 done; 1 the cluster could not do it now, or nothing responds; 2 bad usage.
[[nodiscard]] int ctl_command(const CtlArguments& arguments);

// The request that the words stand for.
[[nodiscard]] std::expected<scenarios::HttpCall, std::string> ctl_request(const std::vector<std::string>& words);
// A successful reply to a request for `path`, as lines for people.
[[nodiscard]] std::string ctl_text(std::string_view path, JsonView reply);

}  // namespace squall::tools
