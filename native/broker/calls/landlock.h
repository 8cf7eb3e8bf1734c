/* Tracks a command's use of Landlock. */
#ifndef DSH_LANDLOCK_H
#define DSH_LANDLOCK_H

#include "call.h"

/* Records one of Landlock's system calls in `use`, and lets the kernel execute it. */
void handle_landlock_call(const struct call *call, struct landlock_use *use);
/* Returns true if Landlock may forbid this connect(2). */
bool may_be_landlocked(const struct call *call);

#endif
