/* Makes time(), clock_gettime() and their like show the time of the call. */
#include "runner_plugin.h"

enum { WALL_CLOCK = 0, NS_PER_MS = 1000000 };

/* The C library reads every clock through this symbol, which is an import from WASI unless it is defined. No time passes
 * within a call, so the other clocks stay at zero. */
int32_t __imported_wasi_snapshot_preview1_clock_time_get(int32_t clock, int64_t precision, int32_t result) {
  *(uint64_t *)(uintptr_t)result = clock == WALL_CLOCK ? runner_plugin_clock_now_ms() * NS_PER_MS : 0;
  return 0;
}
