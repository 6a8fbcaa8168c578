cmake_minimum_required(VERSION 4.4)
project(invoices CXX)
find_package(redlease 0.1 REQUIRED COMPONENTS testing)
find_package(GTest REQUIRED)

add_executable(invoices_test invoices_test.cpp)
target_link_libraries(invoices_test PRIVATE redlease::redlease redlease::testing GTest::gtest_main)

enable_testing()
include(GoogleTest)
gtest_discover_tests(invoices_test)

add_executable(bank bank.cpp)
target_link_libraries(bank PRIVATE redlease::redlease)

add_executable(bank_test bank_test.cpp)
target_link_libraries(bank_test PRIVATE redlease::redlease redlease::testing GTest::gtest_main)
gtest_discover_tests(bank_test)
