#include <utility>

#include "tools/squall/commands/application_extension.h"
#include "tools/squall/commands/serve.h"
#include "tools/squall/control/control_extension.h"

namespace squall::tools {

scenarios::ServeExtensions serve_extensions() {
  scenarios::ServeExtensions extensions;
  auto application = scenarios::make_application_extension();
  extensions.push_back(scenarios::make_control_extension(*application));
  extensions.push_back(std::move(application));
  return extensions;
}

}  // namespace squall::tools
