/* Implements the ledger with byte-range locks. */
#include "ledger.h"

#include <fcntl.h>
#include <unistd.h>

#include "private-directory.h"

int open_ledger(void)
{
	struct private_directory path;
	/* All sessions agree on this directory, but another user may have taken its name. */
	int directory = open_private_directory(&path, PRIVATE_TEMPORARY, NULL, PRIVATE_CREATE);
	if (directory < 0)
		directory = open_private_directory(&path, PRIVATE_RUNTIME, NULL, PRIVATE_CREATE);
	int ledger = openat(directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	close(directory);
	return ledger;
}

static struct flock to_lock(short type, struct ledger_range range)
{
	return (struct flock){.l_type = type, .l_start = range.start, .l_len = range.end - range.start};
}

bool add_ledger_entry(int ledger, struct ledger_range range)
{
	struct flock lock = to_lock(F_RDLCK, range);
	return fcntl(ledger, F_OFD_SETLK, &lock) == 0;
}

bool remove_ledger_entry(int ledger, struct ledger_range range)
{
	struct flock lock = to_lock(F_UNLCK, range);
	return fcntl(ledger, F_OFD_SETLK, &lock) == 0;
}

bool find_ledger_entry(int ledger, struct ledger_range range, struct ledger_range *found)
{
	struct flock lock = to_lock(F_WRLCK, range);
	if (fcntl(ledger, F_OFD_GETLK, &lock) < 0 || lock.l_type == F_UNLCK || lock.l_len == 0)
		return false;
	*found = (struct ledger_range){lock.l_start, lock.l_start + lock.l_len};
	return true;
}
