/*
 * Mounts one of the caller's filesystems while a process waits for the lookup of its mount point.
 *
 * The mount point has no dentry until that lookup completes, and the process may hold the lock on its parent.
 * So the same inode is looked up in a synthetic "staging directory" instead, and the mount is made there. A
 * directory has only one dentry. When the pending lookup returns the inode, the kernel therefore moves that
 * dentry to its real place, along with the mount (d_splice_alias in Linux), and the process walks into it.
 *
 * A mount propagates only to the bind mounts that contain its mount point. So every forwarded directory that is
 * the root of a mount has its own staging directory. Such a directory is an "anchor". Its staging directory is
 * bound in the hidden root (mount-namespace.c), where it can be reached without locks or round trips.
 *
 * Moving a dentry to another directory fails with ESTALE while a rename between directories is in progress on
 * the connection. The kernel then repeats the lookup, but open(2) does so only once. So if renames are likely,
 * or a move has failed, the mount is staged "in place": under a temporary name next to the mount point. That
 * needs the directory's lock, for which the pending lookup may have to give way.
 */
#include "staging.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "buffer.h"
#include "clock.h"
#include "descriptors.h"
#include "memory.h"
#include "node/kernel/fuse-device.h"

enum {
	STAGED_PATH_BYTES = 2 * ANCHOR_NAME_BYTES,
	MOUNT_TABLE_CHUNK_BYTES = 64 * 1024,
	/* How long a lookup waits for staging in place before it gives way. */
	IN_PLACE_TIMEOUT_MS = 500,
};

bool start_mounters(struct mounters *mounters, int proc)
{
	/* This descriptor keeps listing the mounts of the hidden root after the root directory has changed. */
	int mount_table = openat(proc, "self/mountinfo", O_RDONLY | O_CLOEXEC);
	bool is_started = mount_table >= 0 && task_queue_start(&mounters->mounter, mount_table) &&
	                  task_queue_start(&mounters->in_place_mounter, -1) &&
	                  task_queue_start(&mounters->controller, -1);
	close_descriptor(&mount_table);
	return is_started;
}

/* Returns the text of mountinfo, which is read again only if it has changed. */
static const char *read_mounts(int mount_table)
{
	static struct buffer text;
	struct pollfd change = {.fd = mount_table, .events = POLLPRI};
	if (poll(&change, 1, 0) != 0 || buffer_length(&text) == 0) {
		ssize_t length;
		buffer_consume(&text, buffer_length(&text));
		lseek(mount_table, 0, SEEK_SET);
		while ((length = read(mount_table, buffer_reserve(&text, MOUNT_TABLE_CHUNK_BYTES),
		                      MOUNT_TABLE_CHUNK_BYTES)) > 0)
			buffer_commit(&text, (size_t)length);
		buffer_append(&text, "", 1);
	}
	return (const char *)buffer_front(&text);
}

/*
 * Returns the mount point of the directory with this ID, followed by the rest of `mounts`, or NULL. Only the
 * kernel knows, because it removes a mount whenever the mount point or one of its ancestors is invalidated.
 * Each line of `mounts` starts with `ID PARENT DEVICE ROOT MOUNT_POINT`, and the anchor's line tells the
 * directory's device and current path.
 */
static const char *find_mount_point(const char *mounts, uint64_t root)
{
	char name[ANCHOR_NAME_BYTES], pattern[PATH_MAX];
	snprintf(pattern, sizeof pattern, "/%s /%s ", STAGING_NAME, format_anchor_name(root, name));
	const char *end = strstr(mounts, pattern), *start = end;
	for (int spaces = 0; end != NULL && spaces < 2; spaces += *start == ' ')
		start -= 1;
	if (end == NULL || snprintf(pattern, sizeof pattern, "%.*s ", (int)(end - start), start) >= PATH_MAX)
		return NULL;
	const char *found = strstr(mounts, pattern);
	return found == NULL ? NULL : found + strlen(pattern);
}

static bool is_in_staging_directory(const char *mount_point)
{
	return memmem(mount_point, strcspn(mount_point, " "), STAGING_NAME, strlen(STAGING_NAME)) != NULL;
}

static const char *format_staged_path(uint64_t anchor, uint64_t id, char path[STAGED_PATH_BYTES])
{
	char directory[ANCHOR_NAME_BYTES], name[ANCHOR_NAME_BYTES];
	snprintf(path, STAGED_PATH_BYTES, "%s/%s", format_anchor_name(anchor, directory),
	         format_anchor_name(id, name));
	return path;
}

/* Bind-mounts a submount's root at `target`. If this fails, the files remain accessible as foreign inodes. */
static bool stage_at(const char *target, const struct submount *submount)
{
	char source[STAGED_PATH_BYTES];
	/* Within one connection, the mount point and the root are the same dentry. */
	const char *root = submount->is_same_connection
	                           ? target
	                           : format_staged_path(submount->source_anchor, submount->root, source);
	return (has_anchor(submount->root) || create_anchor(root)) &&
	       mount(root, target, NULL, MS_BIND | MS_REC, NULL) == 0;
}

static void stage_at_anchor(const struct submount *submount)
{
	char target[STAGED_PATH_BYTES];
	stage_at(format_staged_path(submount->target_anchor, submount->root, target), submount);
}

/* Stages a mount in its mount point's directory, or moves it there. This may wait for that directory's lock. */
static void stage_in_place(void *context, void *data)
{
	const struct submount *submount = data;
	(void)context;
	struct statx status;
	int64_t deadline_ms = now_ms() + IN_PLACE_TIMEOUT_MS;
	if (!submount->is_staged && !stage_at(submount->sibling_path, submount))
		stage_at_anchor(submount);
	while (statx(AT_FDCWD, submount->sibling_path, AT_STATX_DONT_SYNC, 0, &status) < 0 &&
	       errno == ESTALE && now_ms() < deadline_ms)
		continue;
}

/* Stages a mount, unless it exists. May change the response to an error that makes the kernel repeat the lookup. */
static void attach_submount(void *context, void *data)
{
	struct mounters *mounters = context;
	struct submount *submount = data;
	bool is_pending = !task_queue_is_idle(&mounters->in_place_mounter);
	const char *mount_point = find_mount_point(read_mounts(mounters->mounter.descriptor), submount->root);
	submount->is_staged = mount_point != NULL;
	if (submount->is_staged && !is_in_staging_directory(mount_point))
		return;
	if (submount->sibling_path[0] != '\0' && (submount->is_staged || submount->expects_renames)) {
		struct fuse_out_header *header = &submount->response.header;
		if (!is_pending)
			task_queue_add(&mounters->in_place_mounter,
			               (struct task){.run = stage_in_place,
			                             .data = copy_bytes(submount, sizeof *submount)});
		if (!task_queue_wait_until_idle(&mounters->in_place_mounter, IN_PLACE_TIMEOUT_MS))
			*header = (struct fuse_out_header){sizeof *header, -ESTALE, header->unique};
		else if (is_pending)
			attach_submount(mounters, submount);
	} else if (!submount->is_staged) {
		stage_at_anchor(submount);
	}
}

static void finish_lookup(void *context, void *data)
{
	const struct submount *submount = data;
	(void)context;
	kernel_send(submount->connection, submount->response.header, &submount->response.entry);
}

void queue_submount(struct mounters *mounters, const struct submount *submount)
{
	struct task task = {.run = attach_submount, .complete = finish_lookup, .context = mounters};
	task.data = copy_bytes(submount, sizeof *submount);
	task_queue_add(&mounters->mounter, task);
}

bool create_anchor(const char *path)
{
	char staging[PATH_MAX], name[ANCHOR_NAME_BYTES];
	struct statx status;
	snprintf(staging, sizeof staging, "%s/%s", path, STAGING_NAME);
	if (statx(AT_FDCWD, staging, AT_STATX_DONT_SYNC, STATX_INO, &status) < 0)
		return false;
	uint64_t id = status.stx_ino & ~STAGING_BIT;
	format_anchor_name(id, name);
	return has_anchor(id) || ((mkdir(name, 0755) == 0 || errno == EEXIST) &&
	                          mount(staging, name, NULL, MS_BIND, NULL) == 0);
}

bool has_anchor(uint64_t id)
{
	char name[ANCHOR_NAME_BYTES];
	struct statx status;
	return statx(AT_FDCWD, format_anchor_name(id, name), AT_STATX_DONT_SYNC, STATX_INO, &status) == 0 &&
	       status.stx_ino == (id | STAGING_BIT);
}
