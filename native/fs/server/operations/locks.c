/* Handles flock(2) and fcntl(2) locks. Locks are taken on the local node, so they apply across nodes. */
#include "locks.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "memory.h"
#include "mount-kind.h"
#include "server/access/export-policy.h"
#include "server/cache/invalidation.h"
#include "server/cache/watches.h"
#include "server/coherence/local-changes.h"
#include "server/coherence/other-writers.h"
#include "server/coherence/remote-changes.h"
#include "server/coherence/writer-checks.h"
#include "server/commands/commands.h"
#include "server/inodes/inode-table.h"
#include "server/protocol/control.generated.h"
#include "server/state/database-locks.h"
#include "server/tree/descriptor-cache.h"
#include "server/tree/open-inode.h"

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
	/* The command that took that lock, or NULL once it has been fenced. */
	struct command *command;
	int descriptor;
};

/* A lock request. SETLKW waits for other owners, and any request waits for the gate of a database. */
struct lock_waiter {
	struct lock_waiter *next;
	struct fuse_in_header header;
	struct fuse_lk_in request_body;
	struct command *command;
	struct gate_wait gate_wait;
};

/*
 * Opens a file for locking. Tries to get write access for fcntl(2) locks, and for flock(2) on a network
 * filesystem, because those locks may need it. For flock(2) on a local filesystem the file is opened read-only,
 * because some scripts call flock(1) on their own script file, and a file that is open for writing cannot be
 * executed.
 */
static int open_for_locks(struct filesystem *fs, struct inode *inode, bool is_flock)
{
	bool may_write = S_ISREG(inode->status.stx_mode) && open_inode(fs, inode) == 0 &&
	                 check_write(fs, inode) == 0 &&
	                 (!is_flock || mount_kind_of_path(proc_fd_path(inode).text) != MOUNT_LOCAL);
	int descriptor = may_write ? open_file(fs, inode, O_RDWR) : -1;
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
static int get_owner_descriptor(struct filesystem *fs, struct inode *inode, const struct lock_waiter *lock)
{
	const struct fuse_lk_in *in = &lock->request_body;
	struct lock_owner **pprev = find_owner(fs->locks, inode->nodeid, in->owner);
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
		.command = lock->command,
		.descriptor = descriptor,
	};
	lock->command->reference_count += 1;
	lock->command->lock_count += 1;
	fs->descriptors->lock_count += 1;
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

static int test_lock(struct filesystem *fs, struct inode *inode, int descriptor, const struct fuse_lk_in *in,
                     struct fuse_lk_out *out)
{
	struct flock found = to_fcntl_lock(&in->lk);
	int error = pass_database_gate(fs, inode, descriptor, &found, NULL);
	bool is_moved = (uint64_t)found.l_start != in->lk.start;
	if (error != 0 || fcntl(descriptor, F_OFD_GETLK, &found) < 0)
		return error != 0 ? error : errno;
	uint64_t start = is_moved ? in->lk.start : (uint64_t)found.l_start;
	/* The PID is omitted because it would be meaningless on the remote node. */
	out->lk = (struct fuse_file_lock){
		.type = (uint32_t)found.l_type,
		.start = start,
		.end = found.l_len == 0 ? INT64_MAX : start + (uint64_t)found.l_len - 1,
	};
	return 0;
}

static int set_lock(struct filesystem *fs, struct inode *inode, int descriptor,
                    const struct lock_waiter *lock)
{
	static const int operations[] = {[F_RDLCK] = LOCK_SH, [F_WRLCK] = LOCK_EX, [F_UNLCK] = LOCK_UN};
	const struct fuse_lk_in *in = &lock->request_body;
	if (in->lk_flags & FUSE_LK_FLOCK)
		return flock(descriptor, operations[in->lk.type] | LOCK_NB) < 0 ? errno : 0;
	struct flock range = to_fcntl_lock(&in->lk);
	int error = pass_database_gate(fs, inode, descriptor, &range, lock->command);
	if (error == 0 && fcntl(descriptor, F_OFD_SETLK, &range) < 0)
		error = errno;
	if ((uint64_t)range.l_start != in->lk.start || range.l_len == 0)
		release_unused_gates(fs);
	return error;
}

/* Sends pending invalidations, because a process that has acquired a lock must see what earlier holders wrote. */
static void invalidate_after_lock(struct filesystem *fs, struct inode *inode)
{
	if (!watch_inode(fs, inode))
		invalidate_inode(fs, inode);
	handle_local_changes(fs);
	if (!has_database_gate(fs, inode))
		invalidate_if_being_written(fs, inode);
}

/* Attempts a lock request, and responds to it. Returns false if it must wait instead. */
static bool try_lock(struct filesystem *fs, struct lock_waiter *lock)
{
	const struct fuse_lk_in *in = &lock->request_body;
	struct inode *inode = inode_find(fs->inodes, lock->header.nodeid);
	bool is_test = lock->header.opcode == FUSE_GETLK;
	struct fuse_lk_out out = {0};
	int descriptor = -1, error = inode == NULL ? ESTALE : 0;
	/* After an eviction, a database could not be recognized by its path. */
	if (error == 0)
		open_inode(fs, inode);
	if (error == 0 && (descriptor = get_owner_descriptor(fs, inode, lock)) < 0)
		error = errno;
	if (error == 0)
		error = is_test ? test_lock(fs, inode, descriptor, in, &out)
		                : set_lock(fs, inode, descriptor, lock);
	if ((error == EAGAIN && lock->header.opcode == FUSE_SETLKW) ||
	    (error == EBUSY &&
	     keep_waiting_for_gate(&lock->gate_wait, inode, (off_t)in->lk.start, lock->command)))
		return false;
	if (error == 0 && !is_test && in->lk.type != F_UNLCK)
		report_side_effect(lock->command, EVENT_LOCKED);
	if (error == 0 && !is_test)
		invalidate_after_lock(fs, inode);
	send_response(fs->server, &lock->header, error == EBUSY ? ENOLCK : error, &out,
	              is_test ? sizeof out : 0);
	return true;
}

int do_lock(struct filesystem *fs, struct request *request, const struct fuse_lk_in *in)
{
	struct lock_waiter lock = {
		.header = *request->header, .request_body = *in, .command = request->command};
	if (try_lock(fs, &lock))
		return NO_RESPONSE;
	if (fs->locks->early_interrupt == request->header->unique)
		return EINTR;
	struct lock_waiter **pprev = &fs->locks->waiters;
	while (*pprev != NULL)
		pprev = &(*pprev)->next;
	*pprev = copy_bytes(&lock, sizeof lock);
	lock.command->reference_count += 1;
	return NO_RESPONSE;
}

static void detach_from_command(struct command *command)
{
	if (command != NULL)
		command->lock_count -= 1;
	release_command(command);
}

static void remove_owner(struct filesystem *fs, struct lock_owner **pprev)
{
	struct lock_owner *owner = *pprev;
	struct inode *inode = inode_find(fs->inodes, owner->nodeid);
	/* The event of this close must not cost a database its cached pages. */
	if (inode != NULL && (fcntl(owner->descriptor, F_GETFL) & O_ACCMODE) == O_RDWR)
		record_own_close(fs, inode);
	*pprev = owner->next;
	close(owner->descriptor);
	fs->descriptors->lock_count -= 1;
	release_unused_gates(fs);
	detach_from_command(owner->command);
	free(owner);
}

void drop_locks(struct filesystem *fs, uint64_t nodeid, uint64_t owner)
{
	struct lock_owner **pprev = find_owner(fs->locks, nodeid, owner);
	if (*pprev != NULL)
		remove_owner(fs, pprev);
}

void drop_handle_locks(struct filesystem *fs, uint64_t handle)
{
	struct lock_owner **pprev = &fs->locks->owners;
	while (*pprev != NULL)
		if ((*pprev)->handle == handle)
			remove_owner(fs, pprev);
		else
			pprev = &(*pprev)->next;
}

void release_fenced_locks(struct filesystem *fs)
{
	for (struct lock_owner **pprev = &fs->locks->owners, *owner; (owner = *pprev) != NULL;) {
		enum fence fence = owner->command == NULL ? FENCE_NONE : owner->command->fence;
		if (fence == FENCE_CLOSING_FILES) {
			remove_owner(fs, pprev);
			continue;
		}
		if (fence == FENCE_KEEPING_FILES) {
			detach_from_command(owner->command);
			owner->command = NULL;
		}
		pprev = &owner->next;
	}
}

static void remove_waiter(struct lock_waiter **pprev)
{
	struct lock_waiter *waiter = *pprev;
	*pprev = waiter->next;
	release_command(waiter->command);
	free(waiter);
}

/* Attempts a lock request again, like try_lock, but fails it if its command has been fenced in the meantime. */
static bool retry_lock(struct filesystem *fs, struct lock_waiter *waiter)
{
	if (!begin_change(fs->server, waiter->command, &waiter->header)) {
		send_response(fs->server, &waiter->header, EIO, NULL, 0);
		return true;
	}
	bool is_done = try_lock(fs, waiter);
	end_change(fs->server, waiter->command);
	return is_done;
}

void retry_locks(struct filesystem *fs)
{
	struct lock_waiter **pprev = &fs->locks->waiters;
	while (*pprev != NULL)
		if (retry_lock(fs, *pprev))
			remove_waiter(pprev);
		else
			pprev = &(*pprev)->next;
	send_gate_notices(fs);
}

int lock_retry_timeout_ms(const struct filesystem *fs)
{
	return fs->locks->waiters == NULL ? gate_notice_timeout_ms(fs) : RETRY_MS;
}

void interrupt_lock_request(struct filesystem *fs, uint64_t unique)
{
	struct lock_waiter **pprev = &fs->locks->waiters;
	while (*pprev != NULL && (*pprev)->header.unique != unique)
		pprev = &(*pprev)->next;
	if (*pprev == NULL) {
		fs->locks->early_interrupt = unique;
		return;
	}
	send_response(fs->server, &(*pprev)->header, EINTR, NULL, 0);
	remove_waiter(pprev);
}
