// Compiles the layer `data`. Each layer has a file like this one, so that the layers are compiled in parallel.
#include "redlease/detail/data.ipp"
