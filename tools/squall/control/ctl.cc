#include "tools/squall/control/ctl.h"

#include <fmt/format.h>

#include <cstdlib>

#include "tools/squall/control/control_extension.h"
#include "tools/squall/host/exit_codes.h"

namespace squall::tools {

int ctl_command(const CtlArguments& arguments) {
  const auto fail = [&](const std::string& what, int code) { return complain(what, arguments.json, code); };
  const auto call = ctl_request(arguments.words);
  if (!call) return fail(call.error(), exit_usage);
  const char* const inherited = std::getenv(scenarios::control_url_variable);
  const std::string url = arguments.url.empty() && inherited != nullptr ? inherited : arguments.url;
  if (url.empty()) {
    return fail(fmt::format("no cluster to control; run this under `squall serve SCENARIO -- COMMAND`, or give the URL that "
                            "`squall serve` prints with --url or in {}",
                            scenarios::control_url_variable),
                exit_usage);
  }
  const auto endpoint = scenarios::parse_control_url(url);
  if (!endpoint) {
    return fail(fmt::format("{} is not the URL of a control API, such as http://127.0.0.1:40000", Json{url}.dump()),
                exit_usage);
  }
  const auto reply = scenarios::call_control(*endpoint, *call);
  if (!reply) return fail(reply.error(), exit_failed);
  const auto body = Json::parse(reply->body);
  if (body && (*body)["error"].string() && reply->status != 200) {
    const bool is_bad_input = reply->status == 400 || reply->status == 413;
    return fail(std::string{(*body)["error"].string().value_or("")}, is_bad_input ? exit_usage : exit_failed);
  }
  if (!body || reply->status != 200 || !(*body)[call->path == "/stop" ? "stopping" : "at_s"].exists()) {
    return fail(fmt::format("{} is not a control API; use the URL that `squall serve` prints", url), exit_failed);
  }
  fmt::print("{}", arguments.json ? body->dump() + "\n" : ctl_text(call->path, *body));
  return exit_held;
}

}  // namespace squall::tools
