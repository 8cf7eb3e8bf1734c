/* Handles flock(2) and fcntl(2) locks. Locks are taken on the local node, so they apply across nodes. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "memory.h"
#include "mount-kind.h"
#include "request.h"

enum { RETRY_MS = 10 };

/*
 * A lock owner on one file, with the local descriptor through which its locks are taken. The owner is a remote
 * process for fcntl(2), and a remote open file description for flock(2).
 */
struct lock_owner {
	struct lock_owner *next;
	uint64_t nodeid;
	/* The remote kernel's ID for the owner. */
	uint64_t id;
	/* The file handle through which the owner took its first lock. */
	uint64_t handle;
	int descriptor;
};

/* A blocking lock request (SETLKW) that has not been granted yet. */
struct lock_waiter {
	struct lock_waiter *next;
	struct fuse_in_header header;
	struct fuse_lk_in request_body;
};

/*
 * Opens a file for locking. Tries to get write access for fcntl(2) locks, and for flock(2) on a network
 * filesystem, because those locks may need it. For flock(2) on a local filesystem the file is opened read-only,
 * because some scripts call flock(1) on their own script file, and a file that is open for writing cannot be
 * executed.
 */
static int open_for_locks(struct filesystem *fs, struct inode *inode, bool is_flock)
{
	char link[64];
	bool may_write = S_ISREG(inode->cached_attributes.stx_mode) && open_inode(fs, inode) == 0 &&
	                 check_write(&fs->server->policy, inode) == 0 &&
	                 (!is_flock || mount_kind_of_path(proc_fd_path(inode, link)) != MOUNT_LOCAL);
	int descriptor = may_write ? open(proc_fd_path(inode, link), O_RDWR | O_CLOEXEC | O_NONBLOCK) : -1;
	return descriptor < 0 ? open_contents(fs, inode, O_RDONLY) : descriptor;
}

/* Returns the list link that points to the lock owner, or the terminating link if there is no such owner. */
static struct lock_owner **find_owner(struct locks *locks, uint64_t nodeid, uint64_t id)
{
	struct lock_owner **pprev = &locks->owners;
	while (*pprev != NULL && ((*pprev)->nodeid != nodeid || (*pprev)->id != id))
		pprev = &(*pprev)->next;
	return pprev;
}

/* Returns the lock owner's descriptor, opening it on first use, or -1 with errno set. */
static int get_owner_descriptor(struct filesystem *fs, struct inode *inode, const struct fuse_lk_in *in)
{
	struct lock_owner **pprev = find_owner(&fs->locks, inode->nodeid, in->owner);
	if (*pprev != NULL)
		return (*pprev)->descriptor;
	int descriptor = open_for_locks(fs, inode, (in->lk_flags & FUSE_LK_FLOCK) != 0);
	if (descriptor < 0)
		return -1;
	*pprev = allocate(1, sizeof **pprev);
	**pprev = (struct lock_owner){
		.nodeid = inode->nodeid,
		.id = in->owner,
		.handle = in->fh,
		.descriptor = descriptor,
	};
	fs->locks.owner_count += 1;
	return descriptor;
}

static struct flock to_fcntl_lock(const struct fuse_file_lock *lock)
{
	return (struct flock){
		.l_type = (short)lock->type,
		.l_whence = SEEK_SET,
		.l_start = (off_t)lock->start,
		/* A length of 0 extends to the end of the file, however large it grows. */
		.l_len = lock->end >= INT64_MAX ? 0 : (off_t)(lock->end - lock->start + 1),
	};
}

/* Returns 0 or an errno value. EAGAIN means that another owner holds a conflicting lock. */
static int try_lock(struct filesystem *fs, struct inode *inode, const struct fuse_lk_in *in)
{
	static const int operations[] = {[F_RDLCK] = LOCK_SH, [F_WRLCK] = LOCK_EX, [F_UNLCK] = LOCK_UN};
	if (in->lk.type > F_UNLCK)
		return EINVAL;
	int descriptor = get_owner_descriptor(fs, inode, in);
	if (descriptor < 0)
		return errno;
	struct flock range = to_fcntl_lock(&in->lk);
	int result = in->lk_flags & FUSE_LK_FLOCK ? flock(descriptor, operations[in->lk.type] | LOCK_NB)
	                                          : fcntl(descriptor, F_OFD_SETLK, &range);
	return result < 0 ? errno : 0;
}

/*
 * Sends pending invalidations, because a process that has just acquired a lock must see what the lock's earlier
 * holders wrote. `error` is the result of the attempt to lock, and is returned unchanged.
 */
static int invalidate_after_lock(struct filesystem *fs, struct inode *inode, int error)
{
	if (error == 0 && !watch_inode(fs, inode))
		invalidate_inode(fs, inode);
	handle_local_changes(fs);
	return error;
}

int do_setlk(struct filesystem *fs, struct request *request)
{
	const struct fuse_lk_in *in = request->in;
	int error = try_lock(fs, request->inode, in);
	if (error != EAGAIN || request->header->opcode != FUSE_SETLKW)
		return invalidate_after_lock(fs, request->inode, error);
	if (fs->locks.early_interrupt == request->header->unique)
		return EINTR;
	struct lock_waiter **pprev = &fs->locks.waiters;
	while (*pprev != NULL)
		pprev = &(*pprev)->next;
	*pprev = allocate(1, sizeof **pprev);
	**pprev = (struct lock_waiter){.header = *request->header, .request_body = *in};
	return NO_RESPONSE;
}

int do_getlk(struct filesystem *fs, struct request *request)
{
	const struct fuse_lk_in *in = request->in;
	int descriptor = get_owner_descriptor(fs, request->inode, in);
	struct flock found = to_fcntl_lock(&in->lk);
	if (descriptor < 0 || fcntl(descriptor, F_OFD_GETLK, &found) < 0)
		return errno;
	struct fuse_lk_out *out = init_response(request, sizeof *out);
	/* The PID is omitted because it would be meaningless on the remote node. */
	out->lk = (struct fuse_file_lock){
		.type = (uint32_t)found.l_type,
		.start = (uint64_t)found.l_start,
		.end = found.l_len == 0 ? INT64_MAX : (uint64_t)(found.l_start + found.l_len - 1),
	};
	return 0;
}

static void remove_owner(struct locks *locks, struct lock_owner **pprev)
{
	struct lock_owner *owner = *pprev;
	*pprev = owner->next;
	close(owner->descriptor);
	free(owner);
	locks->owner_count -= 1;
}

void drop_locks(struct filesystem *fs, uint64_t nodeid, uint64_t owner)
{
	struct lock_owner **pprev = find_owner(&fs->locks, nodeid, owner);
	if (*pprev != NULL)
		remove_owner(&fs->locks, pprev);
}

void drop_handle_locks(struct locks *locks, uint64_t handle)
{
	struct lock_owner **pprev = &locks->owners;
	while (*pprev != NULL)
		if ((*pprev)->handle == handle)
			remove_owner(locks, pprev);
		else
			pprev = &(*pprev)->next;
}

static void complete_waiter(struct filesystem *fs, struct lock_waiter **pprev, int error)
{
	struct lock_waiter *waiter = *pprev;
	struct inode *inode = inode_find(&fs->inodes, waiter->header.nodeid);
	*pprev = waiter->next;
	send_response(fs->server, &waiter->header, invalidate_after_lock(fs, inode, error), NULL, 0);
	free(waiter);
}

void retry_locks(struct filesystem *fs)
{
	struct lock_waiter **pprev = &fs->locks.waiters;
	while (*pprev != NULL) {
		struct inode *inode = inode_find(&fs->inodes, (*pprev)->header.nodeid);
		int error = inode == NULL ? ESTALE : try_lock(fs, inode, &(*pprev)->request_body);
		if (error == EAGAIN)
			pprev = &(*pprev)->next;
		else
			complete_waiter(fs, pprev, error);
	}
}

int lock_retry_timeout_ms(const struct locks *locks)
{
	return locks->waiters == NULL ? -1 : RETRY_MS;
}

void interrupt_lock_request(struct filesystem *fs, uint64_t unique)
{
	struct lock_waiter **pprev = &fs->locks.waiters;
	while (*pprev != NULL && (*pprev)->header.unique != unique)
		pprev = &(*pprev)->next;
	if (*pprev != NULL)
		complete_waiter(fs, pprev, EINTR);
	else
		fs->locks.early_interrupt = unique;
}
