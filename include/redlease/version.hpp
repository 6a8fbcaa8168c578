#pragma once
// The library's version. It is defined only here, and CMake reads it from this file.
#define REDLEASE_VERSION_MAJOR 0
#define REDLEASE_VERSION_MINOR 1
#define REDLEASE_VERSION_PATCH 0
