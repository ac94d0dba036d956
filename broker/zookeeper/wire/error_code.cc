#include "broker/zookeeper/wire/error_code.h"

namespace squall::zookeeper {

std::string_view to_string(ErrorCode error) {
  switch (error) {
#define SQUALL_ZOOKEEPER_ERROR_TEXT(name, value, text) \
  case ErrorCode::name: return text;
    SQUALL_ZOOKEEPER_ERRORS(SQUALL_ZOOKEEPER_ERROR_TEXT)
#undef SQUALL_ZOOKEEPER_ERROR_TEXT
  }
  return "UnknownError";
}

}  // namespace squall::zookeeper
