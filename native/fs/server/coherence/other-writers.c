/*
 * Keeps the remote cache coherent with files that other processes change through shared mappings. inotify does
 * not report such changes until the last close, but it does report the open. A file that another process has
 * opened is a "suspect". Before each command starts, every suspect that is still open for writing is invalidated.
 *
 * The test is whether the kernel grants a read lease (fcntl(2)), which only a file's owner may request.
 */
#include "other-writers.h"

#include <errno.h>
#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include "remote-changes.h"
#include "server/access/export-policy.h"
#include "server/cache/event-queue.h"
#include "server/cache/watches.h"
#include "server/inodes/inode-table.h"
#include "server/inodes/paths.h"
#include "server/runtime/blocking-call.h"
#include "server/tree/open-inode.h"

/* How often to retry an open while another file server is making the test, at intervals of 1 ms. */
enum { LEASE_RETRIES_MAX = 200 };

static void set_suspect(struct filesystem *fs, struct inode *inode, bool is_suspect)
{
	inode->watch.may_have_writer = is_suspect;
	map_put(&fs->watches->suspects, inode->nodeid, is_suspect ? inode : NULL);
	if (is_suspect)
		fs->events->needs_writer_check = true;
}

void record_open_event(struct filesystem *fs, struct inode *inode)
{
	if (inode->epochs.open == fs->epochs->current)
		return;
	set_suspect(fs, inode, true);
	inode->watch.is_opened_by_other = true;
}

void test_for_writer(struct filesystem *fs, struct inode *inode, int descriptor)
{
	bool is_granted = fcntl(descriptor, F_SETLEASE, F_RDLCK) == 0;
	bool has_writer = !is_granted && errno == EAGAIN;
	if (is_granted)
		fcntl(descriptor, F_SETLEASE, F_UNLCK);
	set_suspect(fs, inode, has_writer);
}

/*
 * Opens an inode's file without waiting for a lease. Only an open for writing is a BLOCKING_CALL: opening for reading
 * does not wait for a frozen disk, and readahead holds a dentry that a stand-in could free.
 */
static int try_open(struct filesystem *fs, const struct inode *inode, int flags)
{
	struct fd_path link = proc_fd_path(inode);
	return flags == O_RDONLY ? open(link.text, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
	                         : BLOCKING_CALL(fs, open(link.text, flags | O_CLOEXEC | O_NONBLOCK));
}

int open_file(struct filesystem *fs, struct inode *inode, int flags)
{
	watch_inode(fs, inode);
	/* Test first, because the test cannot tell this process from other writers. */
	if (flags != O_RDONLY && inode->watch.may_have_writer)
		close(open_file(fs, inode, O_RDONLY));
	inode->epochs.open = fs->epochs->last_remote_change = fs->epochs->current;
	int descriptor, retry_count = 0;
	while ((descriptor = try_open(fs, inode, flags)) < 0 && errno == EWOULDBLOCK &&
	       retry_count++ < LEASE_RETRIES_MAX)
		nanosleep(&(struct timespec){.tv_nsec = 1000 * 1000}, NULL);
	if (descriptor >= 0 && flags == O_RDONLY && inode->watch.may_have_writer)
		test_for_writer(fs, inode, descriptor);
	return descriptor;
}

int open_contents(struct filesystem *fs, struct inode *inode, int flags)
{
	/* The remote kernel handles FIFOs and devices itself, so only an attacker would request them. */
	int error = S_ISREG(inode->status.stx_mode) ? open_inode(fs, inode) : EINVAL;
	if (error == 0 && (flags & O_ACCMODE) != O_WRONLY)
		error = check_read(fs, inode);
	if (error == 0 && flags != O_RDONLY)
		error = check_write(fs, inode);
	if (error != 0) {
		errno = error;
		return -1;
	}
	int descriptor = open_file(fs, inode, flags);
	bool is_denied = descriptor < 0 && errno == EACCES && flags == O_RDONLY;
	if (is_denied && !(fcntl(inode->descriptor, F_GETFL) & O_PATH))
		return fcntl(inode->descriptor, F_DUPFD_CLOEXEC, 0);
	return descriptor;
}

void retain_read_access(struct filesystem *fs, struct inode *inode)
{
	int descriptor = open_contents(fs, inode, O_RDONLY);
	if (descriptor < 0)
		return;
	inode_close_descriptor(fs->inodes, &inode->descriptor);
	inode_set_descriptor(fs->inodes, &inode->descriptor, descriptor);
}
