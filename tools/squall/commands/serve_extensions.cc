#include <utility>

#include "tools/squall/commands/application_extension.h"
#include "tools/squall/commands/serve.h"
#include "tools/squall/control/control_extension.h"

namespace squall::tools {

scenarios::ServeExtensions serve_extensions(const scenarios::ServeAddress& address, std::uint16_t control_port) {
  scenarios::ServeExtensions extensions;
  auto application = scenarios::make_application_extension();
  extensions.push_back(scenarios::make_control_extension(*application, address, control_port));
  extensions.push_back(std::move(application));
  return extensions;
}

}  // namespace squall::tools
