// This file is compiled in place of redlease's sources, and includes hiredis in the same way as they do.
#include <hiredis/read.h>

int probe() { return stand_in_for_hiredis(); }
