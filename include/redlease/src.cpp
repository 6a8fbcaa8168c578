// The whole library as one source file. The CMake target redlease::header_only compiles it.
#include "redlease/src.hpp"
