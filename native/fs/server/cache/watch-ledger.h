/*
 * The watch ledger: the user's file servers that have an inotify(7) instance, and the number of watches that each
 * has claimed.
 *
 * An entry is a byte-range lock on the user's private directory, and the length of the range is the claim. So the
 * ledger needs no daemon and no disk access, and the kernel erases the entry of a server that crashes.
 */
#ifndef DSH_WATCH_LEDGER_H
#define DSH_WATCH_LEDGER_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

/* One file server's view of the ledger. */
struct ledger {
	/* A descriptor for the directory, or -1. */
	int directory;
	/* The offset of this server's entry. */
	off_t entry;
};

/* The sum of several entries. */
struct ledger_total {
	size_t server_count;
	size_t watch_count;
};

/* Opens the ledger. If that fails, so does ledger_join. */
void ledger_open(struct ledger *ledger);
/* Adds an entry that claims no watches. Returns false if there are `servers_max` entries already. */
bool ledger_join(struct ledger *ledger, size_t servers_max);
/* Changes this server's claim. Returns false if the kernel is out of locks. */
bool ledger_claim(const struct ledger *ledger, size_t watch_count);
/* Adds up the entries of all other servers. */
struct ledger_total ledger_sum_others(const struct ledger *ledger);

#endif
