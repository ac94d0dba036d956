#include <utility>

#include "harness/commands/application_extension.h"
#include "harness/commands/serve.h"
#include "harness/control/control_extension.h"

namespace squall::tools {

scenarios::ServeExtensions serve_extensions() {
  scenarios::ServeExtensions extensions;
  auto application = scenarios::make_application_extension();
  extensions.push_back(scenarios::make_control_extension(*application));
  extensions.push_back(std::move(application));
  return extensions;
}

}  // namespace squall::tools
