/*
 * Handles OPEN, CREATE, TMPFILE and RELEASE. The remote node forwards an OPEN only if it is for writing, or if the
 * inode has HINT_FORWARD_OPEN or HINT_PROTECTED.
 */
#include "file-open.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "constants.generated.h"
#include "locks.h"
#include "lookup.h"
#include "owner-changes.h"
#include "server/access/export-policy.h"
#include "server/access/ownership.h"
#include "server/cache/invalidation.h"
#include "server/cache/watches.h"
#include "server/coherence/eviction.h"
#include "server/coherence/other-writers.h"
#include "server/coherence/program-changes.h"
#include "server/coherence/remote-changes.h"
#include "server/inodes/file-status.h"
#include "server/protocol/control.generated.h"
#include "server/runtime/output.h"
#include "server/inodes/paths.h"
#include "server/runtime/blocking-call.h"
#include "server/state/failed-writes.h"
#include "server/state/handles.h"
#include "server/state/output-files.h"
#include "server/tree/open-inode.h"

/*
 * The most handles per filesystem. Eviction frees the descriptor of a handle, so only this limit keeps a node from
 * exhausting memory.
 */
enum { HANDLES_MAX = 1000 * 1000 };

/* Returns the flags with which to open the local file. */
static int to_local_flags(const struct inode *inode, uint32_t flags)
{
	/* Each WRITE says whether it appends, but an append-only file (chattr(1)) cannot be opened otherwise. */
	bool is_append_only = (inode->status.stx_attributes & STATX_ATTR_APPEND) != 0;
	return (int)flags & (O_ACCMODE | O_TRUNC | (is_append_only ? O_APPEND : 0));
}

/*
 * Tells the user if the node sees a substitute for the file's owner or group. The command may later copy or archive
 * the substitute, which the file server would not notice.
 */
static void notify_if_substituted(const struct filesystem *fs, const struct request *request,
                                  const struct inode *inode)
{
	if (has_hidden_ownership(fs->server->ids, &inode->status))
		notify_about_ownership(request, inode,
		                       "copies and archives get a substitute for the owner or group of");
}

/* Returns true if the node has seen a file in a program directory. Each bind mount has an inode of its own for it. */
static bool is_on_any_system_mount(const struct filesystem *fs, const struct inode *inode)
{
	const struct inode *each = map_get(&fs->inodes->by_ino, inode->status.stx_ino);
	while (each != NULL &&
	       !(each->remote.is_on_system_mount && device_of(&each->status) == device_of(&inode->status)))
		each = each->next_same_ino;
	return each != NULL;
}

/*
 * Returns ETXTBSY for a file that the node also knows in a program directory, through a hard link or a bind mount. It
 * has another device number there, so cp would not notice that it is about to empty its own source.
 */
static int check_second_identity(const struct filesystem *fs, const struct request *request,
                                 const struct inode *inode)
{
	char path[PATH_MAX], directory[32];
	if (!is_on_any_system_mount(fs, inode) || !inode_path(inode, path))
		return 0;
	for (const char *const *name = program_directories; *name != NULL; name += 1) {
		snprintf(directory, sizeof directory, "/%s", *name);
		if (path_below(path, directory) != NULL)
			return 0;
	}
	if (request->command->is_running)
		send_to_agent(0,
		              EVENT_ADVICE " %u cannot overwrite %s, which is also in a program directory; "
		                           "remove it first, or run the command locally",
		              request->command->id, path);
	return ETXTBSY;
}

int do_open(struct filesystem *fs, struct request *request, const struct fuse_open_in *in)
{
	struct inode *inode = request->inode;
	int flags = to_local_flags(inode, in->flags);
	bool is_read_only = (flags & O_ACCMODE) == O_RDONLY;
	if (!is_read_only && fs->handles->by_id.count >= HANDLES_MAX)
		return ENFILE;
	int error = flags & O_TRUNC ? check_destruction(fs->server->failed_writes, request->command, inode)
	            : is_read_only  ? find_lost_write(fs->server->failed_writes, request->command, inode)
	                            : 0;
	if (error == 0 && flags & O_TRUNC)
		error = check_second_identity(fs, request, inode);
	int descriptor = error == 0 ? open_contents(fs, inode, flags) : -1;
	if (descriptor < 0)
		return error != 0 ? error : errno;
	/* The remote kernel protects a running program itself, but only from writes through the same mount. */
	if (flags & O_TRUNC && inode->remote.is_on_system_mount)
		report_program_change(fs, inode);
	if (flags & O_TRUNC) {
		clear_setid_bits(fs, request);
		record_truncation(fs->server->failed_writes, request->command, inode, 0);
		refresh_and_push_attributes(fs, inode);
	}
	notify_if_substituted(fs, request, inode);
	if ((flags & O_ACCMODE) != O_WRONLY)
		check_output_read(fs, request->command, inode, true);
	struct fuse_open_out *out = init_response(request, sizeof *out);
	*out = make_open_response(request->header->unique, in->flags);
	if (is_read_only)
		close(descriptor);
	else
		add_handle(fs, out->fh, inode, request->command, descriptor, flags & ~O_TRUNC)->was_empty =
			(flags & O_TRUNC) != 0;
	return 0;
}

/* Completes the response for a new file, and gives `descriptor` to its handle. */
static void open_new_file(struct filesystem *fs, struct request *request, struct inode *inode, int descriptor)
{
	struct create_response *out = request->out;
	out->open = make_open_response(request->header->unique, O_RDWR);
	add_handle(fs, out->open.fh, inode, request->command, descriptor, O_RDWR)->was_empty = true;
	/* The filesystem may have reused the inode number of a file with a failed write. */
	record_truncation(fs->server->failed_writes, request->command, inode, 0);
	inode->origin.is_remote = true;
	inode->origin.is_new = true;
	inode->origin.creator = request->command->id;
	notify_if_substituted(fs, request, inode);
	/* The kernel caches what is written, and only the file's own watch reports that others open it. */
	if (open_inode(fs, inode) == 0)
		watch_inode(fs, inode);
	inode->watch.may_have_writer = false;
	if (inode->remote.hints & HINT_PROTECTED)
		update_access_hints(fs, inode);
	record_remote_change(fs, inode);
	/* The kernel repeatedly requests the size while the file is being written. */
	push_attributes(fs, inode);
}

/*
 * Returns true if `descriptor` refers to the regular file `inode`. Another process may have replaced the file,
 * even by a FIFO.
 */
static bool is_descriptor_of(const struct inode *inode, int descriptor)
{
	struct statx opened;
	return inode != NULL && S_ISREG(inode->status.stx_mode) && stat_file(descriptor, "", &opened) == 0 &&
	       is_same_file(&inode->status, &opened);
}

int do_create(struct filesystem *fs, struct request *request, const char *name, const struct create_args *in)
{
	struct inode *directory = request->inode;
	int error = check_entry(fs, directory, name, true);
	if (error == 0)
		error = check_creation(fs, directory, name, in->mode);
	if (error != 0)
		return error;
	mode_t mode = apply_umask(directory, in->mode & 07777, in->umask);
	int descriptor = BLOCKING_CALL(
		fs, openat(directory->descriptor, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode));
	/*
	 * EEXIST means that a local process created the file first. Unless the open is exclusive, return ESTALE,
	 * which makes the kernel repeat the lookup and open that file.
	 */
	if (descriptor < 0)
		return errno == EEXIST && !(in->flags & O_EXCL) ? ESTALE : errno;
	chown_to_creator(fs, request, descriptor, "");
	struct create_response *out = init_response(request, sizeof *out);
	error = lookup_entry(fs, directory, name, &out->entry);
	report_name_change(fs, directory, name, NAME_CREATED_REMOTELY);
	struct inode *inode = inode_find(fs->inodes, out->entry.nodeid);
	if (error != 0 || !is_descriptor_of(inode, descriptor)) {
		if (inode != NULL)
			forget_inode(fs, inode, 1);
		/* The kernel still has its negative dentry, whose record the lookup has replaced. */
		invalidate_dentry(fs, directory, name);
		close(descriptor);
		return error != 0 ? error : ESTALE;
	}
	open_new_file(fs, request, inode, descriptor);
	keep_replaced_group(fs, request, inode, directory, name, NULL);
	refresh_and_push_attributes(fs, directory);
	return 0;
}

int do_tmpfile(struct filesystem *fs, struct request *request, const struct create_args *in)
{
	struct statx status;
	int error = enter_directory(fs, request->inode);
	if (error == 0)
		error = check_write(fs, request->inode);
	if (error == 0)
		error = check_creation(fs, request->inode, "(unnamed)", in->mode);
	if (error != 0)
		return error;
	int flags = O_TMPFILE | O_RDWR | O_CLOEXEC | (int)(in->flags & O_EXCL);
	mode_t mode = apply_umask(request->inode, in->mode & 07777, in->umask);
	int descriptor = BLOCKING_CALL(fs, openat(request->inode->descriptor, ".", flags, mode));
	if (descriptor < 0)
		return errno;
	chown_to_creator(fs, request, descriptor, "");
	if ((error = stat_file(descriptor, "", &status)) != 0) {
		close(descriptor);
		return error;
	}
	struct inode *inode = inode_add(fs->inodes, 0, &status);
	inode->nlookup = 1;
	struct create_response *out = init_response(request, sizeof *out);
	out->entry.nodeid = inode->nodeid;
	to_fuse_attributes(fs, inode, &status, &out->entry.attr);
	open_new_file(fs, request, inode, descriptor);
	return 0;
}

int do_release(struct filesystem *fs, struct request *request, const struct fuse_release_in *in)
{
	struct handle *handle = find_handle(fs->handles, request->inode, in->fh);
	drop_locks(fs, request->header->nodeid, in->lock_owner);
	drop_handle_locks(fs, in->fh);
	if (handle != NULL && in->release_flags & RELEASE_CANCELED_FLAG)
		report_open_file(fs, handle);
	if (handle != NULL)
		remove_handle(fs, handle);
	return NO_RESPONSE;
}
