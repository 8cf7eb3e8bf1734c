/*
 * The local slots, in which recipe commands run without the agent and its throttle. A command that finds none is
 * submitted to the agent, so a wrong prediction cannot make `-j100` start a hundred long commands at once.
 *
 * All builds of a user share the slots, which are in the header of the runtime history. A slot is taken
 * while it is locked, or while the process that it names is running.
 */
#ifndef DSH_LOCAL_SLOTS_H
#define DSH_LOCAL_SLOTS_H

#include <sys/types.h>

/* The kinds of slots. Each kind has its own, because a command of unknown cost may keep one for a long time. */
enum slot_kind { SLOT_SHORT, SLOT_UNKNOWN };

/*
 * Locks a free slot, and returns a close-on-exec descriptor that holds the lock, or -1 if there is none. Waits a
 * moment for short commands that have only just started.
 */
int lock_local_slot(const char *history_path, enum slot_kind kind);
/* Passes a locked slot on to a process in this session, which needs no descriptor to hold it. Closes `slot`. */
void assign_local_slot(int slot, pid_t pid);

#endif
