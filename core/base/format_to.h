// Include this wherever fmt::format_to is used. fmt 9 otherwise compiles its whole formatter, 80 KB of code, into each such
// unit.
#pragma once

#include <fmt/format.h>

#if FMT_VERSION / 10000 == 9
extern template void fmt::detail::vformat_to<char>(fmt::detail::buffer<char>&, fmt::string_view, fmt::format_args,
                                                   fmt::detail::locale_ref);
#endif
