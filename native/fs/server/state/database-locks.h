/* The gates that keep other machines out of a database while the remote node has it mapped. */
#ifndef DSH_SERVER_DATABASE_LOCKS_H
#define DSH_SERVER_DATABASE_LOCKS_H

#include <fcntl.h>

#include "server/commands/commands.h"

/* The state of a lock request that waits for another machine to close a database. It starts out zeroed. */
struct gate_wait {
	int64_t start_ms;
	bool is_announced;
};

/*
 * Prepares an fcntl(2) lock through `descriptor`. If the lock attaches to a database, takes that database's gate
 * for `command`, and moves `range`. `command` is NULL if the lock is only being tested. Returns 0, EBUSY if
 * another machine is using the database, or another errno value.
 */
int pass_database_gate(struct filesystem *fs, struct inode *inode, int descriptor, struct flock *range,
                       struct command *command);
/* Lets other machines use the databases to which no remote process is attached any more. */
void release_unused_gates(struct filesystem *fs);
/* Returns true if the remote node holds the gate of this file. */
bool has_database_gate(const struct filesystem *fs, const struct inode *inode);
/* Tells a command why its lock on `byte` has to wait, when that is due. Returns false if the wait has timed out. */
bool keep_waiting_for_gate(struct gate_wait *wait, const struct inode *inode, off_t byte,
                           const struct command *command);
/* Returns the time until send_gate_notices has work, or -1. */
int gate_notice_timeout_ms(const struct filesystem *fs);
/*
 * Tells the commands that have kept another machine out of a database for a while. Call it after handling local
 * changes.
 */
void send_gate_notices(struct filesystem *fs);

#endif
