# Sets `version` to the three numbers in version.hpp, for the build and for the vcpkg port.
file(STRINGS ${CMAKE_CURRENT_LIST_DIR}/../include/redlease/version.hpp version_lines
  REGEX "^#define REDLEASE_VERSION_(MAJOR|MINOR|PATCH) [0-9]+$")
string(REGEX REPLACE "[^0-9;]" "" version "${version_lines}")
string(REPLACE ";" "." version "${version}")
