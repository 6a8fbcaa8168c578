cmake_minimum_required(VERSION 4.4)
# Checks that the latest release in CHANGELOG.md is for the current version.
file(STRINGS ${SOURCE}/CHANGELOG.md headings REGEX "^## \\[")
list(GET headings 0 top)
string(REPLACE "." "\\." pattern "${VERSION}")
if(NOT top MATCHES "^## \\[${pattern}\\]")
  message(FATAL_ERROR "version.hpp says ${VERSION}; CHANGELOG.md begins with '${top}'")
endif()
