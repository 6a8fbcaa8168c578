#pragma once
// No real hiredis has this function, so a call needs both the stand-in's header and its library.
int stand_in_for_hiredis();
