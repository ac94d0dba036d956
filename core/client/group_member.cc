#include "core/client/group_member.h"

#include <algorithm>
#include <iterator>

namespace squall::client {

std::vector<TopicPartition> without(const std::vector<TopicPartition>& all, const std::vector<TopicPartition>& taken) {
  std::vector<TopicPartition> left;
  std::ranges::set_difference(all, taken, std::back_inserter(left));
  return left;
}

}  // namespace squall::client
