/* Makes what printf() and its like write become lines of the plugin's log. */
#include "runner_plugin.h"

#include <stdio.h>

/* The adapter that takes WASI's place has no memory of its own. It needs 8 bytes, and collects a line in the rest. */
enum { LENT_BYTES = 8 + 4096 };

__attribute__((import_module("wasi_snapshot_preview1"), import_name("runner_lend"))) void runner_lend(void *memory, size_t size);

__attribute__((constructor)) static void begin_output(void) {
  static _Alignas(8) char lent[LENT_BYTES];
  runner_lend(lent, sizeof lent);
  /* A buffer would lose the last lines before a trap. */
  (void)setvbuf(stdout, NULL, _IONBF, 0);
}

void runner_end_output(void) { (void)putchar('\n'); }
