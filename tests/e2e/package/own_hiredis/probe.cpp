// Takes the place of redlease's sources, and includes hiredis as they do.
#include <hiredis/read.h>

int probe() { return stand_in_for_hiredis(); }
