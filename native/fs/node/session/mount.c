/* The event loop of `dsh-files mount`. It polls the FUSE connections and handles the file server's messages. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "mount.h"

static void on_invalidate(struct remote_fs *fs, const struct fuse_out_header *header, size_t length)
{
	/* Both kinds of invalidation start with a nodeid. */
	const struct fuse_notify_inval_entry_out *body = (const void *)(header + 1);
	if (header->error == FUSE_NOTIFY_INVAL_INODE) {
		drop_pushed_attributes(fs, body->parent);
		drop_written_file(&fs->written, body->parent);
		invalidate_manifest(&fs->manifests, (const void *)body);
		invalidate_listed_inode(fs, body->parent);
	} else {
		change_name(fs, body->parent, (const char *)(body + 1), NAME_CREATED_LOCALLY);
	}
	kernel_invalidate(fs, header, length);
}

static bool is_control_command(const uint32_t *id, size_t length, const char *text)
{
	return length == sizeof *id + strlen(text) + 1 && memcmp(id + 1, text, strlen(text) + 1) == 0;
}

/*
 * Handles a control command (see MESSAGE_CONTROL). Most commands wait in the queues of the notifier threads,
 * behind earlier invalidations. The exception is `unused`, which checks whether the mount namespace is still in
 * use. It runs immediately, because a hung NFS server can stall those queues.
 */
static void on_control(struct remote_fs *fs, const uint32_t *id, size_t length)
{
	if (is_control_command(id, length, "prune"))
		release_all_entries(fs);
	if (!is_control_command(id, length, "unused")) {
		barrier_add(fs, MESSAGE_CONTROL, id, length);
		return;
	}
	struct control_result result = {*id, is_namespace_in_use(fs) ? EBUSY : 0};
	wire_send(&fs->wire, MESSAGE_CONTROL_RESULT, &result, sizeof result, NULL, 0);
}

static bool on_name_changed(struct remote_fs *fs, const struct changed_name *message, size_t length)
{
	if (length <= sizeof *message || message->change > NAME_REMOVED_REMOTELY)
		return false;
	change_name(fs, message->directory, (const char *)(message + 1), (enum name_change)message->change);
	return true;
}

static void on_replaced(struct remote_fs *fs, uint64_t nodeid)
{
	map_put(&fs->replaced, nodeid, fs);
	release_entries(fs, nodeid, ENTRY_STALE);
}

static void on_forgotten(struct remote_fs *fs, uint64_t nodeid)
{
	drop_listing(fs, nodeid);
	forget_cached_inode(fs, nodeid, false);
}

static void on_hints(struct remote_fs *fs, const struct inode_hints *message)
{
	map_put(&fs->hints, message->nodeid, (void *)(uintptr_t)message->hints);
}

static bool on_message(void *receiver, const struct message *message, const void *body)
{
	struct remote_fs *fs = receiver;
	switch (message->type) {
	case MESSAGE_RESPONSE:
		if (try_finish_fetch(fs, body, message->length))
			return true;
		written_files_record_response(fs, body, message->length);
		handles_record_response(&fs->handles, body, message->length);
		kernel_send(fs, body, message->length);
		return true;
	case MESSAGE_ORDERED_RESPONSE:
	case MESSAGE_LOCK_RESPONSE:
		handles_record_response(&fs->handles, body, message->length);
		barrier_add(fs, message->type, body, message->length);
		return true;
	case MESSAGE_INVALIDATE:
		on_invalidate(fs, body, message->length);
		return true;
	case MESSAGE_REPLACED:
		if (message->length == sizeof(uint64_t))
			on_replaced(fs, *(const uint64_t *)body);
		return true;
	case MESSAGE_ATTRIBUTES:
		if (message->length == sizeof(struct pushed_attributes))
			cache_pushed_attributes(fs, body);
		return true;
	case MESSAGE_HASHES:
	case MESSAGE_BLOCK:
		return receive_blocks(fs, message, body);
	case MESSAGE_LISTING:
		return add_listing(fs, body, message->length);
	case MESSAGE_NAME_CHANGED:
		return on_name_changed(fs, body, message->length);
	case MESSAGE_LISTING_REVOKED:
		if (message->length == sizeof(uint64_t))
			drop_listing(fs, *(const uint64_t *)body);
		return true;
	case MESSAGE_FORGOTTEN:
		if (message->length == sizeof(uint64_t))
			on_forgotten(fs, *(const uint64_t *)body);
		return true;
	case MESSAGE_UNMOUNTED:
		if (message->length == sizeof(uint64_t))
			retire_connections(fs, *(const uint64_t *)body);
		return true;
	case MESSAGE_FILESYSTEM_BLOCKED:
		if (message->length == sizeof(uint64_t))
			record_blocked_filesystem(fs, *(const uint64_t *)body);
		return true;
	case MESSAGE_WRITE_CREDIT:
		if (message->length == sizeof(struct write_credit))
			set_write_credit(&fs->handles, body);
		return true;
	case MESSAGE_WRITE_FAILED:
		if (message->length == sizeof(uint64_t))
			record_write_failure(&fs->handles, *(const uint64_t *)body);
		return true;
	case MESSAGE_HINTS:
		if (message->length == sizeof(struct inode_hints))
			on_hints(fs, body);
		return true;
	case MESSAGE_PROGRAM_CHANGED:
		stop_changed_program(fs, body, message->length);
		return true;
	case MESSAGE_CONTROL:
		on_control(fs, body, message->length);
		return true;
	default:
		return false;
	}
}

static bool poll_once(struct remote_fs *fs)
{
	enum { FROM_SERVER, TO_SERVER, NOTIFIERS, BROKER, FIRST_CONNECTION };
	struct wire *wire = &fs->wire;
	int wait_ms = min_timeout_ms(abandon_due_requests(fs), expire_buffers(&fs->manifests));
	wait_ms = min_timeout_ms(wait_ms, save_written_files(fs));
	struct pollfd watched[FIRST_CONNECTION + CONNECTIONS_MAX] = {
		[FROM_SERVER] = {.fd = wire->input, .events = POLLIN},
		[TO_SERVER] = {.fd = buffer_length(&wire->queued) > 0 ? wire->output : -1, .events = POLLOUT},
		[NOTIFIERS] = {.fd = fs->notifier_pipe[0], .events = POLLIN},
		[BROKER] = {.fd = fs->broker_lifeline, .events = POLLIN},
	};
	size_t count = fs->connections.count;
	for (size_t i = 0; i < count; i += 1)
		watched[FIRST_CONNECTION + i] =
			(struct pollfd){.fd = fs->connections.all[i]->device, .events = POLLIN};
	if (poll(watched, FIRST_CONNECTION + count, wait_ms) < 0)
		return errno == EINTR;
	/* Without the broker, new commands would lock directories on this node only. */
	if (watched[BROKER].revents)
		return false;
	if (watched[FROM_SERVER].revents && !(wire_fill(wire) && wire_dispatch(wire, on_message, fs)))
		return false;
	for (size_t i = 0; i < count; i += 1)
		if (watched[FIRST_CONNECTION + i].revents &&
		    !handle_kernel_requests(fs, fs->connections.all[i]))
			return false;
	if (watched[NOTIFIERS].revents)
		complete_notifier_item(fs);
	return wire_flush(wire);
}

int run_mount(struct caller_ids caller, bool is_for_recipes)
{
	struct remote_fs fs = {.wire = {.input = STDIN_FILENO, .output = STDOUT_FILENO}};
	fs.wire.deferred = (struct fair_queue){.on_commit = commit_deferred_request, .sender = &fs};
	fs.is_for_recipes = is_for_recipes;
	umask(022);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	/* A core dump would be written to the filesystem that this process itself serves. */
	setrlimit(RLIMIT_CORE, &(struct rlimit){0});
	fs.proc = open("/proc", O_PATH | O_DIRECTORY | O_CLOEXEC);
	fs.dev = open("/dev", O_PATH | O_DIRECTORY | O_CLOEXEC);
	disk_cache_open(&fs.disk_cache, &fs);
	copy_store_open(&fs.twins.store, fs.disk_cache.directory);
	copy_store_open(&fs.written.store, fs.disk_cache.directory);
	if (!namespace_create(&fs, caller))
		return 1;
	struct hello hello = {FILES_VERSION, (uint32_t)getpid(), fs.mapped_id_count};
	set_nonblocking(STDIN_FILENO);
	set_nonblocking(STDOUT_FILENO);
	set_nonblocking(fs.notifier_pipe[0]);
	wire_send(&fs.wire, MESSAGE_HELLO, &hello, sizeof hello, NULL, 0);
	/*
	 * Queue the control command with the reserved ID 0, which makes a notifier thread run
	 * namespace_pivot_root.
	 */
	notifier_add(&fs.controller, NOTIFICATION_CONTROL, &(uint32_t){0}, sizeof(uint32_t));
	while (poll_once(&fs))
		continue;
	save_before_exit(&fs);
	disk_cache_flush(&fs.disk_cache);
	/*
	 * Exit without joining the notifier threads, which may be blocked. Exiting unblocks them, and also
	 * every process that is waiting for a forwarded file (watchdog.c).
	 */
	_exit(0);
}
