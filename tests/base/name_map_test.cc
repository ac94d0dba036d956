#include "core/base/name_map.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "core/base/random.h"
#include "core/base/short_text.h"

namespace squall {
namespace {

TEST(NameMap, MatchesAnOrderedMapUnderRandomChanges) {
  Random random{3};
  NameMap<int> names;
  std::map<std::string, int> model;
  for (int step = 0; step < 20'000; ++step) {
    std::string name(random.below(20), 'x');
    if (!name.empty()) name[random.below(name.size())] = 'y';
    const std::uint64_t action = random.below(1'000);
    if (action < 400) {
      names[name] += step;
      model[name] += step;
    } else if (action < 700) {
      names.erase(name);
      model.erase(name);
    } else if (action == 700) {
      names.clear();
      model.clear();
    }
    ASSERT_EQ(names.size(), model.size());
    const int* const found = names.find(name);
    ASSERT_EQ(found != nullptr, model.contains(name)) << name;
    ASSERT_TRUE(found == nullptr || *found == model.at(name)) << name;
  }
}

TEST(NameMap, ValuesKeepTheirAddressWhenTheTableGrows) {
  NameMap<int> names;
  const int* const first = &names["orders-0"];
  for (int partition = 1; partition < 1'000; ++partition) names["orders-" + std::to_string(partition)] = partition;
  EXPECT_EQ(names.find("orders-0"), first);
  EXPECT_EQ(names["orders-999"], 999);
  EXPECT_EQ(names.find("orders-1000"), nullptr);
}

TEST(ShortText, FindsADifferenceAtEveryPositionOfEveryLength) {
  for (std::size_t size = 0; size < 40; ++size) {
    const std::string text(size, 'a');
    EXPECT_TRUE(same_text(text, std::string(size, 'a')));
    EXPECT_FALSE(same_text(text, text + "a"));
    for (std::size_t at = 0; at < size; ++at) {
      std::string other = text;
      other[at] = 'b';
      EXPECT_FALSE(same_text(text, other)) << other;
      assign_text(other, text);
      EXPECT_EQ(other, text);
    }
  }
}

}  // namespace
}  // namespace squall
