#include "harness/commands/serve.h"

namespace squall::tools {

scenarios::ServeExtensions serve_extensions() {
  scenarios::ServeExtensions extensions;
  return extensions;
}

}  // namespace squall::tools
