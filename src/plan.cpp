// Compiles the layer `plan`. Each layer has a file like this one, so that a build can compile them separately.
#include "redlease/detail/plan.ipp"
