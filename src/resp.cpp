// Compiles the layer `resp`. Each layer has a file like this one, so that the layers are compiled in parallel.
#include "redlease/detail/resp.ipp"
