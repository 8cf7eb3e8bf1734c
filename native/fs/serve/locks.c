#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "memory.h"
#include "mount-kind.h"
#include "request.h"

enum { RETRY_MS = 10 };

/* The owner is a process for fcntl(2), and an open file for flock(2). Its locks are those of the descriptor. */
struct lock_holder {
	struct lock_holder *next;
	uint64_t nodeid;
	uint64_t owner;
	/* The open file by which it took the first lock. */
	uint64_t handle;
	int descriptor;
};

struct lock_waiter {
	struct lock_waiter *next;
	struct fuse_in_header head;
	struct fuse_lk_in wanted;
};

/*
 * Locks of fcntl(2) may need a file that is open for writing, and on file servers those of flock(2), too.
 * Elsewhere those do not: scripts lock themselves, and nobody could run them here if they were open so.
 */
static int open_for_locks(struct server *server, struct file *file, bool is_flock)
{
	char link[64];
	bool may_write = S_ISREG(file->cached.stx_mode) && open_known(server, file) == 0 &&
	                 check_change(&server->shown, file) == 0 &&
	                 (!is_flock || mount_kind_of(link_of(file, link)) != MOUNT_LOCAL);
	int descriptor = may_write ? open(link_of(file, link), O_RDWR | O_CLOEXEC | O_NONBLOCK) : -1;
	return descriptor < 0 ? open_contents(server, file, O_RDONLY) : descriptor;
}

/* The place of the holder, or where a new one belongs. */
static struct lock_holder **find_holder(struct locks *locks, uint64_t nodeid, uint64_t owner)
{
	struct lock_holder **place = &locks->holders;
	while (*place != NULL && ((*place)->nodeid != nodeid || (*place)->owner != owner))
		place = &(*place)->next;
	return place;
}

/* Returns its descriptor, or -1 and errno. */
static int hold(struct server *server, struct file *file, const struct fuse_lk_in *in)
{
	struct lock_holder **place = find_holder(&server->locks, file->nodeid, in->owner);
	if (*place != NULL)
		return (*place)->descriptor;
	int descriptor = open_for_locks(server, file, (in->lk_flags & FUSE_LK_FLOCK) != 0);
	if (descriptor < 0)
		return -1;
	*place = allocate(1, sizeof **place);
	**place = (struct lock_holder){
		.nodeid = file->nodeid,
		.owner = in->owner,
		.handle = in->fh,
		.descriptor = descriptor,
	};
	server->locks.holder_count += 1;
	return descriptor;
}

static struct flock range_of(const struct fuse_file_lock *lock)
{
	return (struct flock){
		.l_type = (short)lock->type,
		.l_whence = SEEK_SET,
		.l_start = (off_t)lock->start,
		/* 0: to the end of the file, however long it becomes. */
		.l_len = lock->end >= INT64_MAX ? 0 : (off_t)(lock->end - lock->start + 1),
	};
}

/* Returns 0 or the error: EAGAIN, if somebody else has such a lock. */
static int try_lock(struct server *server, struct file *file, const struct fuse_lk_in *in)
{
	static const int operations[] = {[F_RDLCK] = LOCK_SH, [F_WRLCK] = LOCK_EX, [F_UNLCK] = LOCK_UN};
	if (in->lk.type > F_UNLCK)
		return EINVAL;
	int descriptor = hold(server, file, in);
	if (descriptor < 0)
		return errno;
	struct flock range = range_of(&in->lk);
	int result = in->lk_flags & FUSE_LK_FLOCK ? flock(descriptor, operations[in->lk.type] | LOCK_NB)
	                                          : fcntl(descriptor, F_OFD_SETLK, &range);
	return result < 0 ? errno : 0;
}

/* Who gets a lock must see what others have written while they had it. */
static int finish_lock(struct server *server, struct file *file, int error)
{
	if (error == 0 && !watch_file(server, file))
		invalidate_file(server, file);
	handle_changes(server);
	return error;
}

int do_lock(struct server *server, struct request *request)
{
	const struct fuse_lk_in *in = request->in;
	int error = try_lock(server, request->file, in);
	if (error != EAGAIN || request->head->opcode != FUSE_SETLKW)
		return finish_lock(server, request->file, error);
	struct lock_waiter **place = &server->locks.waiters;
	while (*place != NULL)
		place = &(*place)->next;
	*place = allocate(1, sizeof **place);
	**place = (struct lock_waiter){.head = *request->head, .wanted = *in};
	return NO_ANSWER;
}

int do_find_lock(struct server *server, struct request *request)
{
	const struct fuse_lk_in *in = request->in;
	int descriptor = hold(server, request->file, in);
	struct flock found = range_of(&in->lk);
	if (descriptor < 0 || fcntl(descriptor, F_OFD_GETLK, &found) < 0)
		return errno;
	struct fuse_lk_out *out = answer_with(request, sizeof *out);
	/* Process numbers of this machine mean nothing at the node. */
	out->lk = (struct fuse_file_lock){
		.type = (uint32_t)found.l_type,
		.start = (uint64_t)found.l_start,
		.end = found.l_len == 0 ? INT64_MAX : (uint64_t)(found.l_start + found.l_len - 1),
	};
	return 0;
}

static void drop(struct locks *locks, struct lock_holder **place)
{
	struct lock_holder *holder = *place;
	*place = holder->next;
	close(holder->descriptor);
	free(holder);
	locks->holder_count -= 1;
}

void drop_locks(struct server *server, uint64_t nodeid, uint64_t owner)
{
	struct lock_holder **place = find_holder(&server->locks, nodeid, owner);
	if (*place != NULL)
		drop(&server->locks, place);
}

/* If a file was open for reading only, nothing else tells that a process has closed it. */
static void drop_locks_by(struct locks *locks, uint64_t handle)
{
	struct lock_holder **place = &locks->holders;
	while (*place != NULL)
		if ((*place)->handle == handle)
			drop(locks, place);
		else
			place = &(*place)->next;
}

int do_release(struct server *server, struct request *request)
{
	const struct fuse_release_in *in = request->in;
	drop_locks(server, request->file->nodeid, in->lock_owner);
	drop_locks_by(&server->locks, in->fh);
	clear_write_error(server, request->file, in->fh);
	return 0;
}

static void end_waiting(struct server *server, struct lock_waiter **place, int error)
{
	struct lock_waiter *waiter = *place;
	struct file *file = known_file(&server->known, waiter->head.nodeid);
	*place = waiter->next;
	answer(server, &waiter->head, finish_lock(server, file, error), NULL, 0);
	free(waiter);
}

void retry_locks(struct server *server)
{
	struct lock_waiter **place = &server->locks.waiters;
	while (*place != NULL) {
		struct file *file = known_file(&server->known, (*place)->head.nodeid);
		int error = file == NULL ? ESTALE : try_lock(server, file, &(*place)->wanted);
		if (error == EAGAIN)
			place = &(*place)->next;
		else
			end_waiting(server, place, error);
	}
}

int retry_wait_ms(const struct locks *locks)
{
	return locks->waiters == NULL ? -1 : RETRY_MS;
}

void stop_waiting(struct server *server, uint64_t unique)
{
	struct lock_waiter **place = &server->locks.waiters;
	while (*place != NULL && (*place)->head.unique != unique)
		place = &(*place)->next;
	if (*place != NULL)
		end_waiting(server, place, EINTR);
}
