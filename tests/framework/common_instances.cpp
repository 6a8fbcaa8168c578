// Without `extern`, the declarations of the header are definitions.
#define REDLEASE_EXTERN
#include "framework/common_instances.hpp"
