/*
 * Known files stay open, so that they survive a rename or removal. When descriptors run short, the least recently
 * used files are closed. Their names lead to them again (open-inode.c).
 */
#include <limits.h>
#include <sys/resource.h>

#include "server.h"

/* Left for the fixed descriptors and for those that one request opens briefly. */
enum { DESCRIPTORS_RESERVED = 24 };
/* A request may work on this many files at a time, so the most recently used ones are never closed. */
enum { RECENT_FILES = 4 };

int raise_descriptor_limit(void)
{
	struct rlimit files = {0};
	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	return files.rlim_max < INT_MAX ? (int)files.rlim_max : INT_MAX;
}

static bool is_over_budget(const struct server *server)
{
	size_t used = server->known.descriptor_count + server->locks.holder_count + server->sync_count;
	/* The eighth is for the sockets of children (mount-workers.c). */
	size_t limit = (size_t)server->descriptors_max;
	return used + DESCRIPTORS_RESERVED + limit / 8 > limit;
}

static void evict(struct server *server, struct file *file)
{
	move_to_list(file, NULL);
	close_writer(server, file);
	/* Nothing else leads to a file without a name. It is closed when the node forgets it. */
	if (file->names != NULL)
		known_close(&server->known, &file->descriptor);
}

/* Files that are being written go last: after a local rename, such as of a log, they could not be opened again. */
void make_room(struct server *server)
{
	struct known *known = &server->known;
	while (known->open_files.count > RECENT_FILES && is_over_budget(server)) {
		struct file *file = known->open_files.least_recent;
		if (file->writer >= 0)
			move_to_list(file, &known->spared_files);
		else
			evict(server, file);
	}
	while (known->spared_files.count > 0 && is_over_budget(server))
		evict(server, known->spared_files.least_recent);
}

static bool is_on(const struct file *file, const struct statx *other)
{
	return file->cached.stx_dev_major == other->stx_dev_major &&
	       file->cached.stx_dev_minor == other->stx_dev_minor &&
	       file->cached.stx_mnt_id == other->stx_mnt_id;
}

void release_mounts(struct server *server)
{
	const struct file *root = known_file(&server->known, FUSE_ROOT_ID);
	struct file *file = root == NULL ? NULL : server->known.open_files.least_recent;
	for (struct file *next; file != NULL; file = next) {
		next = file->more_recent;
		if (file->writer < 0 && !is_on(file, &root->cached) && !is_on(file, &server->home))
			evict(server, file);
	}
}
