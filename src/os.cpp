// Compiles the layer `os`. Each layer has a file like this one, so that the layers are compiled in parallel.
#include "redlease/detail/os.ipp"
