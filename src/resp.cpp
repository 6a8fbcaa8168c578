// Compiles the layer `resp`. Each layer has a file like this one, so that a build can compile them separately.
#include "redlease/detail/resp.ipp"
