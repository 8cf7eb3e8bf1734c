/*
 * The _ledger_, through which all file servers of a user see each other's claims. An entry is an open file
 * description lock on the user's private directory. So the ledger needs no daemon and no disk access, and the kernel
 * erases the entries of a server that crashes. A directory can only be locked for reading, so a server must check
 * afterward what the others hold.
 */
#ifndef DSH_SERVER_LEDGER_H
#define DSH_SERVER_LEDGER_H

#include <stdbool.h>
#include <sys/types.h>

/* The offsets below this one belong to cache/watch-budget.c, and the others to access/pid-names.c. */
#define LEDGER_PID_NAMES_START ((off_t)1 << 62)

/* A range of offsets, without its end. */
struct ledger_range {
	off_t start;
	off_t end;
};

/* Opens the ledger. Returns a descriptor, or -1, with which no entry can be added. */
int open_ledger(void);
/* Adds an entry. Returns false if the kernel is out of locks. */
bool add_ledger_entry(int ledger, struct ledger_range range);
/* Removes this descriptor's entries from a range. Returns false if the kernel is out of locks. */
bool remove_ledger_entry(int ledger, struct ledger_range range);
/* Finds any entry of another descriptor that overlaps a range. Returns false if there is none. */
bool find_ledger_entry(int ledger, struct ledger_range range, struct ledger_range *found);

#endif
