/*
 * The context of one worker thread. All system calls on a local filesystem are made by its worker, so a frozen
 * disk or a dead NFS server delays only the requests that use it. The worker runs its tasks in order, and no other
 * thread touches its inodes.
 */
#ifndef DSH_SERVER_FILESYSTEM_H
#define DSH_SERVER_FILESYSTEM_H

#include "server.h"

/* One of the local node's filesystems. It is never freed. */
struct filesystem {
	struct server *server;
	struct filesystem *_Atomic next;
	/* The upper bits of the filesystem's nodeids (FILESYSTEM_SHIFT in wire.h). */
	uint64_t number;
	/* The `st_dev` of the filesystem, once one of its root directories has been opened. */
	uint64_t device;
	/* The position, among all requests from the remote node, of the latest one that the worker has started. */
	uint64_t request_count;
	/* True if the current request comes from a read-only mount of program directories (SYSTEM_MOUNT_BIT). */
	bool is_system_mount;
	/* The body of the current response, with a capacity of DATA_BYTES_MAX. */
	void *response;

	/* The state of the modules, from the lowest layer up. Each is opaque without its module's header. */
	struct mailbox *mailbox;
	struct blocking_call *blocking_call;
	struct inode_table *inodes;
	struct event_queue *events;
	struct watch_set *watches;
	struct descriptor_cache *descriptors;
	struct grants *grants;
	struct refusal *refusal;
	struct epochs *epochs;
	struct writer_check *writer_check;
	struct handle_table *handles;
	struct granted_credit *credit;
	struct gate *gates;
	struct locks *locks;
	struct vacated_names *vacated_names;
	struct readahead *readahead;
	struct prefetch_queue *prefetch;
};

#endif
