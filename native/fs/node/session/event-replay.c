/*
 * Replays local changes on the mount, because the kernel generates inotify events only for its own system calls. A
 * thread repeats each change, and the node reports success without forwarding it. The file server gets only queries
 * from that thread.
 *
 * Names are created and removed with "placeholder" inodes. Their dentries expire at once, so no other process sees them.
 */
#include "event-replay.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "memory.h"
#include "node/kernel/fuse-device.h"
#include "node/namespace/staging.h"
#include "wire/hash.h"

/* The limits on queued events and on attempts at a removal. The first is the default length of an inotify queue. */
enum { QUEUED_EVENTS_MAX = 16384, REMOVAL_ATTEMPTS_MAX = 8 };
enum { FILE_CHANGES = IN_MODIFY | IN_ATTRIB | IN_CLOSE_WRITE };

/* A queued event. */
struct replay {
	struct file_event event;
	dev_t device;
	uint32_t sync_point;
	/* The inode whose name is created or removed, and whether a LOOKUP has just returned it. */
	struct fuse_entry_out entry;
	_Atomic bool is_looked_up;
	bool is_delivered;
	uint64_t hash[HASH_BYTES / sizeof(uint64_t)];
	/* The name of the source of a rename. */
	char source[ANCHOR_NAME_BYTES];
	/* The file's path, relative to the hidden root. */
	char path[];
};

static bool replay_name_change(struct replay *replay, int directory, const char *name)
{
	bool is_directory = S_ISDIR(replay->entry.attr.mode);
	if (replay->event.mask & IN_CREATE)
		return (is_directory ? mkdirat(directory, name, 0) : mknodat(directory, name, S_IFREG, 0)) ==
		       0;
	if (replay->event.mask & IN_MOVED_TO)
		return renameat2(directory, replay->source, directory, name, RENAME_NOREPLACE) == 0;
	for (int attempt = 0; attempt < REMOVAL_ATTEMPTS_MAX; attempt += 1) {
		replay->is_looked_up = false;
		if (unlinkat(directory, name, is_directory ? AT_REMOVEDIR : 0) == 0)
			return true;
		/* A process has looked the name up. This fails with EEXIST, but replaces the cached dentry. */
		mkdirat(directory, name, 0);
	}
	return false;
}

/*
 * Causes the event `mask` for a file, and returns false on failure. A file that is gone needs no event, because that
 * of its removal follows.
 */
static bool replay_file_change(uint64_t mask, int directory, const char *name)
{
	struct stat status;
	/* Setting only the mtime counts as IN_MODIFY. */
	struct timespec times[] = {{.tv_nsec = mask & IN_MODIFY ? UTIME_OMIT : 0}, {0}};
	if (!(mask & IN_CLOSE_WRITE))
		return utimensat(directory, name, times, AT_SYMLINK_NOFOLLOW) == 0 || errno == ENOENT ||
		       errno == ESTALE;
	if (fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(status.st_mode))
		return true;
	int file = openat(directory, name, O_WRONLY | O_NOFOLLOW | O_NONBLOCK);
	return file >= 0 ? close(file) == 0 : errno == ENOENT || errno == ESTALE;
}

/*
 * Returns true if a command that has started since the event may have entered the directory or run the program. The
 * replay would then break its getcwd(3), /proc/self/exe or execve(2).
 */
static bool may_be_in_use(const struct event_replayer *replayer, const struct replay *replay, int directory,
                          const char *name)
{
	struct stat status;
	uint64_t mask = replay->event.mask;
	/* A close needs the status in any case, and a command may start during that round trip. */
	if (mask & (IN_MODIFY | IN_ATTRIB | IN_DELETE_SELF) ||
	    (!(mask & IN_CLOSE_WRITE) && replay->sync_point == replayer->sync_point))
		return false;
	return fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW) == 0 && !S_ISLNK(status.st_mode) &&
	       status.st_mode & S_IXUSR && replay->sync_point != replayer->sync_point;
}

static void run_replay(void *context, void *data)
{
	struct event_replayer *replayer = context;
	struct replay *replay = data;
	struct stat status;
	replayer->queued_hashes[(uint8_t)replay->hash[0]] = 0;
	char *name = strrchr(replay->path, '/');
	*name++ = '\0';
	int directory = open(replay->path, O_PATH | O_DIRECTORY);
	/* A new symlink in the path could lead to another filesystem, where the calls would take effect. */
	if (directory < 0 || fstat(directory, &status) < 0 || status.st_dev != replay->device) {
		replay->is_delivered = directory < 0 && (errno == ENOENT || errno == ESTALE);
	} else if (may_be_in_use(replayer, replay, directory, name)) {
		/* Most watchers rescan after any event. The others need the notice. */
		replay_file_change(IN_MODIFY, directory, name);
	} else if (replay->event.mask & FILE_CHANGES) {
		replay->is_delivered = replay_file_change(replay->event.mask, directory, name);
	} else {
		replayer->current = replay;
		replay->is_delivered = replay_name_change(replay, directory, name);
		replayer->current = NULL;
		/* Restore the real dentry, which getcwd(3) needs if a process has entered the directory already. */
		if (replay->event.mask & IN_ISDIR)
			fstatat(directory, name, &status, AT_SYMLINK_NOFOLLOW);
	}
	close(directory);
}

static void finish_replay(void *context, void *data)
{
	struct event_replayer *replayer = context;
	const struct replay *replay = data;
	struct fuse_ioctl_in in = {.cmd = WATCH_IOCTL, .arg = WATCH_FAILED_FLAG};
	replayer->queued_count -= 1;
	if (!replay->is_delivered)
		send_one_way(replayer->server, FUSE_IOCTL, replay->event.watched.nodeid, &in, sizeof in);
}

void queue_file_event(void *context, void *data)
{
	static uint64_t placeholder = STAGING_BIT | STAGING_BIT >> 1;
	struct event_replayer *replayer = context;
	const struct file_event *event = data;
	const char *path = (const char *)(event + 1);
	struct replay fixed = {.event = *event, .entry = event->watched};
	hash_bytes(event, sizeof *event + strlen(path), (uint8_t *)fixed.hash);
	_Atomic uint64_t *queued_hash = &replayer->queued_hashes[(uint8_t)fixed.hash[0]];
	if (event->mask & FILE_CHANGES && *queued_hash == fixed.hash[0])
		return;
	uint64_t filesystem = event->watched.nodeid >> FILESYSTEM_SHIFT;
	const struct connection *connection = find_connection(replayer->connections, filesystem, 0);
	if (++replayer->queued_count > QUEUED_EVENTS_MAX || connection == NULL) {
		finish_replay(replayer, &fixed);
		return;
	}
	*queued_hash = fixed.hash[0];
	struct replay *replay = allocate(1, sizeof *replay + 2 * ANCHOR_NAME_BYTES + strlen(path));
	*replay = fixed;
	replay->sync_point = replayer->sync_point;
	replay->device = connection->device_number;
	snprintf(replay->source, sizeof replay->source, ".dsh-%u~", (unsigned)++placeholder);
	if (event->mask & IN_DELETE_SELF) {
		/* The real inode gets a name in the connection's root, which no command sees, and loses it again. */
		format_anchor_name(connection->anchor, replay->path);
		strcat(replay->path, "/removed");
	} else {
		sprintf(replay->path, "caller%s", path);
		replay->entry.nodeid = placeholder;
		replay->entry.attr = (struct fuse_attr){.uid = geteuid(), .gid = getegid()};
		replay->entry.attr.mode = event->mask & IN_ISDIR ? S_IFDIR : S_IFREG;
	}
	replay->entry.attr.nlink = 1;
	task_queue_add(&replayer->queue, (struct task){run_replay, finish_replay, replayer, replay, NULL});
}

bool try_replayed_request(struct event_replayer *replayer, const struct connection *connection,
                          struct fuse_in_header *header)
{
	/* close(2) may write back the pages that other processes have changed. */
	if (header->pid != replayer->queue.thread_id || is_made_by_kernel(header))
		return false;
	struct replay *replay = replayer->current;
	if (header->opcode == FUSE_SETATTR) {
		/* Both have the same response, and the kernel must get the real attributes. */
		header->opcode = FUSE_GETATTR;
		memset(header + 1, 0, header->len - sizeof *header);
	}
	if (replay != NULL && returns_entry(header->opcode)) {
		bool exists = header->opcode != FUSE_LOOKUP ||
		              !(replay->event.mask & (IN_CREATE | IN_MOVED_TO)) ||
		              strcmp((const char *)(header + 1), replay->source) == 0;
		replay->is_looked_up = true;
		kernel_send(connection, make_response_header(header, 0, sizeof replay->entry),
		            exists ? &replay->entry : &(struct fuse_entry_out){0});
	} else if (is_query(header->opcode)) {
		return false;
	} else {
		struct fuse_open_out opened = {.fh = header->unique, .open_flags = FOPEN_KEEP_CACHE};
		/* Without a LOOKUP, the name belongs to a real inode, which the kernel must not consider removed. */
		int error = replay != NULL && !replay->is_looked_up ? EBUSY : 0;
		size_t length = header->opcode == FUSE_OPEN ? sizeof opened : 0;
		kernel_send(connection, make_response_header(header, error, length), &opened);
	}
	return true;
}
