#pragma once
// The JSON library, for the tests of the tool. Only json.cpp compiles its largest templates.
#include <nlohmann/json.hpp>
#include <string>

namespace redlease::inline v0 {

using JsonInput = decltype(nlohmann::detail::input_adapter(std::string()));

}  // namespace redlease::inline v0

extern template class nlohmann::basic_json<>;
extern template class nlohmann::detail::parser<nlohmann::json, redlease::JsonInput>;
