#pragma once
// Templates that most tests instantiate in the same way. This file is a part of the tests' precompiled header, so that
// only common_instances.cpp compiles these instances. No test needs to include it.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <format>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <redlease/redlease.hpp>
#include <regex>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

// The list names internals of libstdc++ 16, and the standard does not promise that its templates can be instantiated
// with its own types. So other libraries and versions go without it.
#if defined(_GLIBCXX_RELEASE) && _GLIBCXX_RELEASE == 16

#ifndef REDLEASE_EXTERN
#define REDLEASE_EXTERN extern
#endif

// NOLINTBEGIN(bugprone-std-namespace-modification)
// libstdc++ has such declarations for these itself, but only up to C++20.
REDLEASE_EXTERN template class std::basic_string<char>;
REDLEASE_EXTERN template std::format_context::iterator std::__format::__do_vformat_to<char, 1>(
    std::format_context::iterator, std::string_view, std::format_context&);
REDLEASE_EXTERN template std::wformat_context::iterator std::__format::__do_vformat_to<wchar_t, 1>(
    std::wformat_context::iterator, std::wstring_view, std::wformat_context&);

REDLEASE_EXTERN template class std::basic_string_view<char>;
REDLEASE_EXTERN template class std::optional<std::string>;
REDLEASE_EXTERN template class std::vector<int>;
REDLEASE_EXTERN template class std::vector<std::size_t>;
REDLEASE_EXTERN template class std::vector<std::string>;
REDLEASE_EXTERN template class std::vector<std::vector<std::string>>;
REDLEASE_EXTERN template class std::vector<std::shared_ptr<redlease::Observer>>;
REDLEASE_EXTERN template class std::vector<redlease::LeaseInfo::Holder>;
REDLEASE_EXTERN template class std::vector<redlease::LeaseInfo::Waiter>;
REDLEASE_EXTERN template class std::set<std::string>;
REDLEASE_EXTERN template class std::map<std::string, std::string>;
REDLEASE_EXTERN template class std::unique_ptr<std::string>;
REDLEASE_EXTERN template class std::unique_ptr<std::stringstream>;
REDLEASE_EXTERN template class std::function<void()>;
REDLEASE_EXTERN template class std::basic_regex<char>;
// NOLINTEND(bugprone-std-namespace-modification)

// GoogleTest needs about ten functions to print each type that a check compares.
#define REDLEASE_PRINTED(...) REDLEASE_EXTERN template std::string testing::PrintToString(const __VA_ARGS__&)
REDLEASE_PRINTED(bool);
REDLEASE_PRINTED(int);
REDLEASE_PRINTED(unsigned);
REDLEASE_PRINTED(long);
REDLEASE_PRINTED(unsigned long);
REDLEASE_PRINTED(long long);
REDLEASE_PRINTED(std::string);
REDLEASE_PRINTED(std::optional<std::string>);
REDLEASE_PRINTED(std::vector<std::string>);
REDLEASE_PRINTED(std::error_code);
REDLEASE_PRINTED(std::chrono::nanoseconds);
REDLEASE_PRINTED(std::chrono::milliseconds);
REDLEASE_PRINTED(std::chrono::seconds);
REDLEASE_PRINTED(redlease::Errc);
REDLEASE_PRINTED(redlease::AcquireOutcome);
REDLEASE_PRINTED(redlease::RenewOutcome);
REDLEASE_PRINTED(redlease::ReleaseOutcome);
REDLEASE_PRINTED(redlease::FencingToken);
#undef REDLEASE_PRINTED

#define REDLEASE_COMPARED(Left, Right)                                                                       \
  REDLEASE_EXTERN template testing::AssertionResult testing::internal::CmpHelperEQ(const char*, const char*, \
                                                                                   const Left&, const Right&)
REDLEASE_COMPARED(bool, bool);
REDLEASE_COMPARED(int, int);
REDLEASE_COMPARED(long, int);
REDLEASE_COMPARED(std::atomic<int>, int);
REDLEASE_COMPARED(std::size_t, unsigned);
REDLEASE_COMPARED(std::size_t, std::size_t);
REDLEASE_COMPARED(std::string, std::string);
REDLEASE_COMPARED(std::optional<std::string>, std::string);
REDLEASE_COMPARED(std::vector<std::string>, std::vector<std::string>);
REDLEASE_COMPARED(std::error_code, redlease::Errc);
REDLEASE_COMPARED(redlease::AcquireOutcome, redlease::AcquireOutcome);
REDLEASE_COMPARED(redlease::RenewOutcome, redlease::RenewOutcome);
REDLEASE_COMPARED(redlease::ReleaseOutcome, redlease::ReleaseOutcome);
REDLEASE_COMPARED(redlease::FencingToken, redlease::FencingToken);
#undef REDLEASE_COMPARED

#endif
