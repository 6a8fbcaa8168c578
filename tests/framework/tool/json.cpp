#include "framework/tool/json.hpp"

template class nlohmann::basic_json<>;
template class nlohmann::detail::parser<nlohmann::json, redlease::JsonInput>;
