// What a program can meet besides Kafka's error codes. These words are values of `errors_met` in the JSON report.
#pragma once

#include <string_view>

namespace squall::scenarios::met {

inline constexpr std::string_view disconnect = "disconnect";    // a broker has closed, reset or refused a connection
inline constexpr std::string_view timeout = "timeout";          // a response was late, or the program stopped waiting for it
inline constexpr std::string_view new_address = "new address";  // it connected to an address that had been reassigned
inline constexpr std::string_view new_login = "new login";      // it logged in again, with other credentials

}  // namespace squall::scenarios::met
