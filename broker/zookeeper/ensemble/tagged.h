// One of several records on the wire or on disk: its place in the variant, then the record. Append new ones at the end.
#pragma once

#include <cstdint>
#include <utility>
#include <variant>

#include "broker/zookeeper/wire/jute.h"

namespace squall::zookeeper {

template <class... Records>
struct Tagged {
  std::variant<Records...> record;

  void write(JuteWriter& writer) const {
    writer.value(static_cast<std::int32_t>(record.index()));
    std::visit([&](const auto& one) { writer.value(one); }, record);
  }
  void read(JuteReader& reader) {
    std::int32_t tag = 0;
    reader.value(tag);
    if (!read_if(reader, tag, std::index_sequence_for<Records...>{})) reader.fail("unknown record type");
  }

 private:
  template <std::size_t... Index>
  bool read_if(JuteReader& reader, std::int32_t tag, std::index_sequence<Index...> /*all*/) {
    return ((tag == static_cast<std::int32_t>(Index) && (reader.value(record.template emplace<Index>()), true)) || ...);
  }
};

template <class Variant>
struct TaggedOf;
template <class... Records>
struct TaggedOf<std::variant<Records...>> {
  using Type = Tagged<Records...>;
};

}  // namespace squall::zookeeper
