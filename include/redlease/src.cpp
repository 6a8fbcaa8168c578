// The whole library as one source file. The CMake target redlease::source compiles it.
#include "redlease/src.hpp"
