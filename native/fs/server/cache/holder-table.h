/* Counts the members that hold each watch of a group, so that the last one removes it. Callers lock the group. */
#ifndef DSH_SERVER_HOLDER_TABLE_H
#define DSH_SERVER_HOLDER_TABLE_H

#include <stdint.h>

#include "watch-group.h"

/* The most watches that a group can have. */
enum { GROUP_WATCHES_MAX = 512 * 1024 };

/* Returns the number of holders of a watch descriptor. */
uint32_t count_holders(const struct holder_table *table, int watch);
/* Sets that number. */
void set_holders(struct holder_table *table, int watch, uint32_t count);
/* Returns how many watches the group has removed. This needs no lock. */
uint64_t get_removal_count(const struct holder_table *table);
/* Counts a removal, after the kernel has made it. */
void count_removal(struct holder_table *table);

#endif
