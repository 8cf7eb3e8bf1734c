/*
 * Implements the watch ledger with open file description locks. A directory can only be locked for reading, so
 * the locks exclude nobody. A server that takes one must check afterward what the others hold.
 */
#include "watch-ledger.h"

#include <fcntl.h>
#include <stdint.h>
#include <unistd.h>

#include "private-directory.h"

/* The distance between two entries. An entry locks one byte for the server, and one for each watch. */
static const off_t entry_bytes = (off_t)1 << 32;

void ledger_open(struct ledger *ledger)
{
	struct private_directory path;
	/* All sessions agree on this directory, but another user may have taken its name. */
	int directory = open_private_directory(&path, PRIVATE_TEMPORARY, NULL, PRIVATE_CREATE);
	if (directory < 0)
		directory = open_private_directory(&path, PRIVATE_RUNTIME, NULL, PRIVATE_CREATE);
	ledger->directory = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	close(directory);
}

static bool set_lock(const struct ledger *ledger, short type, off_t start, off_t end)
{
	struct flock range = {.l_type = type, .l_start = start, .l_len = end - start};
	return fcntl(ledger->directory, F_OFD_SETLK, &range) == 0;
}

/* Adds the other servers' entries between two offsets. The kernel returns any one, which splits the range. */
static void add_entries(const struct ledger *ledger, off_t start, off_t end, struct ledger_total *total)
{
	while (start < end) {
		struct flock found = {.l_type = F_WRLCK, .l_start = start, .l_len = end - start};
		if (fcntl(ledger->directory, F_OFD_GETLK, &found) < 0 || found.l_type == F_UNLCK ||
		    found.l_len == 0)
			return;
		total->server_count += 1;
		total->watch_count += (size_t)found.l_len - 1;
		add_entries(ledger, start, found.l_start, total);
		start = found.l_start + found.l_len;
	}
}

bool ledger_join(struct ledger *ledger, size_t servers_max)
{
	for (size_t i = 0; i < servers_max; i += 1) {
		struct ledger_total rivals = {0};
		ledger->entry = (off_t)i * entry_bytes;
		if (!set_lock(ledger, F_RDLCK, ledger->entry, ledger->entry + 1))
			return false;
		add_entries(ledger, ledger->entry, ledger->entry + 1, &rivals);
		if (rivals.server_count == 0)
			return true;
		set_lock(ledger, F_UNLCK, ledger->entry, ledger->entry + 1);
	}
	return false;
}

bool ledger_claim(const struct ledger *ledger, size_t watch_count)
{
	off_t end = ledger->entry + 1 + (off_t)watch_count;
	return set_lock(ledger, F_RDLCK, ledger->entry, end) &&
	       set_lock(ledger, F_UNLCK, end, ledger->entry + entry_bytes);
}

struct ledger_total ledger_sum_others(const struct ledger *ledger)
{
	struct ledger_total total = {0};
	add_entries(ledger, 0, INT64_MAX, &total);
	return total;
}
