#include "sim/world/address_book.h"

#include <gtest/gtest.h>

namespace squall::sim {
namespace {

TEST(AddressBook, ANodeLeavesItsAddressSilentAndItsNameFollowsWhenPublished) {
  AddressBook book{10, 5};
  book.move(1, {.keeps_old_name = true});
  EXPECT_EQ(book.address_of(1), 10U);
  EXPECT_EQ(book.holder_of(1), std::nullopt);
  EXPECT_EQ(book.holder_of(2), 2U);
  EXPECT_EQ(book.look_up(1), 1U);
  book.move(1, {.keeps_old_name = true});
  EXPECT_EQ(book.look_up(1), 1U);
  book.publish(1);
  EXPECT_EQ(book.look_up(1), 11U);
  book.move(1, {});
  EXPECT_EQ(book.look_up(1), std::nullopt);
}

TEST(AddressBook, ANodeReusesOnlyTheAddressOfAnother) {
  AddressBook book{10, 5};
  book.move(1, {.reuses_address = true});
  book.move(1, {.reuses_address = true});
  EXPECT_EQ(book.address_of(1), 11U);
  book.move(2, {.reuses_address = true});
  EXPECT_EQ(book.holder_of(1), 2U);
  EXPECT_EQ(book.last_to_leave(1), 1U);
  EXPECT_EQ(book.holder_of(2), std::nullopt);
}

TEST(AddressBook, NewAddressesWrapAroundAndSkipThoseInUse) {
  AddressBook book{10, 3};
  book.move(0, {});
  for (const AddressBook::Address expected : {11U, 12U, 11U, 12U}) {
    book.move(1, {});
    EXPECT_EQ(book.address_of(1), expected);
  }
  EXPECT_EQ(book.holder_of(10), 0U);
}

}  // namespace
}  // namespace squall::sim
