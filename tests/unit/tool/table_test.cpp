// Tests how the tool fits a table into the width of the terminal.
#include "cli/base/table.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>

namespace redlease::cli {
namespace {

class TableLines : public ::testing::Test {
 protected:
  std::vector<std::string> lines(std::size_t width) const {
    const std::vector<std::vector<Cell>> rows{{{"nightly report of all"}, {"host:1"}, {"17"}},
                                              {{"b"}, {"another host:2"}, {"4"}}};
    return table_lines({{"KEY"}, {"HOLDER", false, true, 0}, {"N", true, false, 1}}, rows, width, Screen(-1),
                       Wrapping::by_table);
  }
};

TEST_F(TableLines, TableUsesNaturalWidthIfItFits) {
  EXPECT_EQ(lines(0), (std::vector<std::string>{"KEY                    HOLDER           N",
                                                "nightly report of all  host:1          17",
                                                "b                      another host:2   4"}));
  EXPECT_EQ(lines(0), lines(200));
}

TEST_F(TableLines, NarrowTableDropsAColumnBeforeItCutsText) {
  EXPECT_EQ(lines(38)[1], "nightly report of all  host:1");
  EXPECT_EQ(lines(12).back(), "b    ano…t:2");
}

TEST_F(TableLines, ANameThatCannotFitGetsItsOwnLineAndCostsNoColumn) {
  EXPECT_EQ(lines(31), (std::vector<std::string>{"KEY  HOLDER           N",  //
                                                 "nightly report of all",    //
                                                 "     host:1          17",  //
                                                 "b    another host:2   4"}));
}

TEST(TableNames, NamesWiderThanTheScreenArePrintedWhole) {
  const std::vector<std::vector<Cell>> rows{{{"customer:1:invoice:lock"}, {"a"}}};
  EXPECT_EQ(table_lines({{"KEY"}, {"N"}}, rows, 16, Screen(-1), Wrapping::by_terminal),
            (std::vector<std::string>{"KEY  N", "customer:1:invoice:lock", "     a"}));
  EXPECT_EQ(table_lines({{"KEY"}, {"N"}}, rows, 16, Screen(-1), Wrapping::by_table),
            (std::vector<std::string>{"KEY  N", "customer:1:invoi", "ce:lock", "     a"}));
}

TEST_F(TableLines, TableIsNeverWiderThanScreen) {
  for (std::size_t width = 1; width < 60; ++width) {
    for (const auto& line : lines(width)) EXPECT_LE(columns_of(line), width) << line;
  }
}

}  // namespace
}  // namespace redlease::cli
