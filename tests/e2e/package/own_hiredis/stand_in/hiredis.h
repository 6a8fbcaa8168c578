#pragma once
// No real hiredis has this major version, so it conflicts with that of every system.
#define HIREDIS_MAJOR 9
#define HIREDIS_MINOR 9
#define HIREDIS_PATCH 9
