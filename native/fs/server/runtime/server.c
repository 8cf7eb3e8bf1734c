/* Keeps the list of filesystems, and wakes the main thread. */
#include "server.h"

#include <sys/eventfd.h>

#include "filesystem.h"
#include "wire/wire.h"

struct filesystem *add_filesystem(struct server *server)
{
	struct filesystem *_Atomic *link = &server->filesystems;
	uint64_t number = 0;
	for (; *link != NULL; link = &(*link)->next)
		number += 1;
	struct filesystem *fs = server->create_filesystem(server, number);
	*link = fs;
	return fs;
}

struct filesystem *find_filesystem(const struct server *server, uint64_t nodeid)
{
	struct filesystem *fs = server->filesystems;
	while (fs != NULL && fs->number != nodeid >> FILESYSTEM_SHIFT)
		fs = fs->next;
	return fs;
}

void wake_main_thread(const struct server *server)
{
	eventfd_write(server->wakeup, 1);
}
