#include "read.h"

int stand_in_for_hiredis() { return 0; }
