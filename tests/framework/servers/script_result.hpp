#pragma once
// Builds the RESP bytes of a script's result, for tests that fake the server's replies.
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

#include "raw_reply.hpp"

namespace redlease::testing_support {

// One element of a result: a number, a text, or an array of further elements.
class Element {
 public:
  Element(std::int64_t number) : bytes_(":" + std::to_string(number) + "\r\n") {}
  Element(int number) : Element(std::int64_t{number}) {}
  Element(const std::string& text) : bytes_(bulk_string(text)) {}
  Element(const char* text) : Element(std::string(text)) {}

  static Element array(std::initializer_list<Element> elements) {
    Element result(0);
    result.bytes_ = "*" + std::to_string(elements.size()) + "\r\n";
    for (const Element& each : elements) result.bytes_ += each.bytes_;
    return result;
  }

  const std::string& bytes() const noexcept { return bytes_; }

 private:
  std::string bytes_;
};

// Encodes a script's result. It leaves out the request ID, because a ScriptedServer appends that itself.
inline std::string script_result(std::initializer_list<Element> elements) { return Element::array(elements).bytes(); }

}  // namespace redlease::testing_support
