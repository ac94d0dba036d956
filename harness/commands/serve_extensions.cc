#include "harness/commands/application_extension.h"
#include "harness/commands/serve.h"
#include "harness/control/control_extension.h"

namespace squall::tools {

scenarios::ServeExtensions serve_extensions() {
  scenarios::ServeExtensions extensions;
  extensions.push_back(scenarios::make_control_extension());
  extensions.push_back(scenarios::make_application_extension());
  return extensions;
}

}  // namespace squall::tools
