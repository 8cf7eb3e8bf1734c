/*
 * Early creates: in a directory that its command has made, the remote node acknowledges CREATE itself, and then
 * SETATTR until the file is closed. Like write-behind, this leaves close(2) as the only call that waits.
 *
 * The kernel gets provisional attributes that expire at once. So whatever could show them makes it send a request,
 * which reaches the file server after the CREATE. serve/early-creates.c handles failures.
 */
#ifndef DSH_EARLY_CREATES_H
#define DSH_EARLY_CREATES_H

#include "map.h"
#include "pending-requests.h"
#include "wire.h"

struct handle;

/* The arguments of a chown(2), with -1 for an ID that stays, and the number of the file's filesystem. */
struct owner_change {
	uint32_t user;
	uint32_t group;
	uint64_t filesystem;
};

/* A thread, and the last file that it has created in an own directory, whether early or not. */
struct creator {
	pid_t thread;
	uint32_t command;
	uint64_t nodeid;
	uint64_t handle;
	/* True until the kernel has checked the permissions of the file, which completes open(2). */
	bool is_opening;
	/* True if the thread has given the file an explicit mtime before closing it. */
	bool has_restored_mtime;
	/* The last chown that has succeeded on one of the thread's new files. */
	bool has_changed_owner;
	struct owner_change owner_change;
};

/* The state of early creates. */
struct early_creates {
	/* The struct own_directory of each directory in which they are allowed, keyed by nodeid. */
	struct map directories;
	/* The `serial` of the latest one. */
	uint32_t count;
	/* Indexed by a hash of the thread ID. A collision only makes requests wait. */
	struct creator creators[256];
};

/* Handles MESSAGE_OWN_DIRECTORY. */
void add_own_directory(struct early_creates *early, const struct own_directory *directory);
/* Makes creates in a directory wait again. Accepts any nodeid. */
void drop_own_directory(struct early_creates *early, uint64_t nodeid);
/* Drops an own directory if a SETATTR or SETXATTR may change what its new files inherit. */
void check_own_directory(struct early_creates *early, const struct fuse_in_header *header);
/*
 * Makes the kernel reread the attributes of an own directory when new ones are pushed. A listing of its parent may have
 * restored older ones, because it was still on its way when a create was acknowledged.
 */
void expire_own_directory(struct remote_fs *fs, const struct pushed_attributes *pushed);
/* Inspects each request from the kernel. Returns true if it has responded, as only to the GETATTR of an open. */
bool try_finish_early_open(struct remote_fs *fs, const struct fuse_in_header *header);
/* Acknowledges a CREATE that is about to be forwarded, and marks it as such, if it is nearly certain to succeed. */
bool try_early_create(struct remote_fs *fs, struct fuse_in_header *header);
/* Does the same for a SETATTR. */
bool try_early_setattr(struct remote_fs *fs, struct fuse_in_header *header);
/* Lets the response to a GETATTR, SETATTR or SETXATTR confirm a new file's changes, so that close(2) need not wait too. */
void confirm_with_response(struct remote_fs *fs, const struct fuse_in_header *header);
/* Learns from the successful response to a request what its thread is doing. */
void record_creator_response(struct remote_fs *fs, const struct pending_request *request, const void *body,
                             size_t length);

#endif
