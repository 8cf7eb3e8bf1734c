/*
 * `dsh-files mount`: shows the caller's files on a node. It passes the requests of the node's kernel on to
 * `dsh-files serve`, and the answers back.
 */
#ifndef DSH_NODE_H
#define DSH_NODE_H

#include <limits.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "map.h"
#include "disk-cache.h"
#include "wire.h"

/*
 * /dev/fuse for each of the two mounts. Both show all files of the caller, by the same nodeids. No command
 * changes or locks a file by `system`, so its kernel need not tell who opens and closes files.
 */
struct devices {
	int caller;
	int system;
};

/* An entry in the queue of a notifier. */
struct notification {
	struct notification *next;
	enum notification_kind {
		NOTIFICATION_FOR_KERNEL,
		/* An answer that must not overtake the notifications before it. */
		NOTIFICATION_ANSWER,
		/* The body of MESSAGE_SHOW. It comes after the notifications of this notifier and of the next one. */
		NOTIFICATION_SHOW,
	} kind;
	/* Of NOTIFICATION_SHOW. */
	struct result result;
	/* The main thread posts it when it has passed on the answer or the result. */
	sem_t is_passed_on;
	size_t length;
	_Alignas(uint64_t) uint8_t bytes[];
};

/*
 * A thread that writes notifications to /dev/fuse, in order. Such a write blocks while a lookup in the same
 * directory waits for its answer, so the thread that gives the answers must not do it.
 */
struct notifier {
	const struct node *node;
	/* A pipe to the main thread, which gets the address of each notification that it must pass on. */
	int events;
	/* Of errno, if the thread could not start. */
	int error;
	sem_t is_started;
	pthread_mutex_t lock;
	pthread_cond_t is_new;
	struct notification *first;
	struct notification **last;
	/* With the one that is being written. */
	size_t open_count;
	/* Its notifications must be written, too, before a path is shown. */
	struct notifier *next;
};

/* What came before any program on this node has asked for it. */
struct prefetched {
	/* Both by nodeid. */
	struct map contents;
	struct map attributes;
	size_t content_bytes;
	/* The name that was removed last: the body of MESSAGE_REMOVED. */
	uint64_t removed_from;
	char removed[NAME_MAX + 1];
};

struct handles {
	/* Of struct handle: by its number, and by the number of its pending FLUSH. */
	struct map by_id;
	struct map by_flush;
	/* By nodeid and mount: directories of which an open handle uses the kernel's cached listing. */
	struct map cached_directories;
};

struct node {
	/* Only the main thread has `devices`; notifiers use the clones (watchdog.c). */
	struct devices devices;
	struct devices clones;
	/* A pipe that tells the watchdog when the last thread has exited. */
	int notifier_lifeline;
	/* This node's /proc. */
	int proc;
	/* The kernel knows all users of the caller's machine, not only the caller. */
	bool knows_everybody;
	/* The other end of the notifiers' pipe. */
	int events;
	struct wire wire;
	/* Notifications about names, and about contents. */
	struct notifier names;
	struct notifier contents;
	/* By nodeid: files that were opened, not made, and then written or locked. */
	struct map changed;
	struct handles handles;
	/* By nodeid: files whose name may mean another one now, though the kernel may not have known that. */
	struct map replaced;
	struct prefetched prefetched;
	/* Of the list for which the kernel has asked last; `directory` 0: there is more of it. */
	struct list_end list_end;
	/* How many were passed on to the caller's machine, and the last that has written a file, by its nodeid. */
	uint64_t request_count;
	uint64_t last_writes[1024];
	struct store store;
	int64_t silent_ms;
};

/*
 * mount.c: serves the kernel until the other end is gone. Then all files of the view are gone as well. `user` and
 * `group` are the caller's numbers on his own machine.
 */
int mount_files(uid_t user, gid_t group);

/* passthrough.c: reads the next requests of one mount. False: the kernel has taken the files away. */
bool pass_requests(struct node *node, int kernel);
/* Keeps them until they change, unless a program here has written the file since. */
void keep_attributes(struct node *node, const struct known_attributes *known);
/* The same. `length` is that of the message. */
void keep_content(struct node *node, const struct known_content *known, const void *content, size_t length);

/* fuse-device.c: an answer, or a notification for both mounts, as the kernel expects it. */
void give_kernel(const struct devices *devices, const void *bytes, size_t length);
void answer_kernel(const struct node *node, const struct fuse_in_header *request, int error, const void *body,
                   size_t length);
bool is_of_system(const struct fuse_in_header *head);

/* fast-path.c. False: only the caller's machine knows the answer, or must hear of it. */
bool answer_here(struct node *node, const struct fuse_in_header *head);
/* The body of MESSAGE_LIST_END. */
void note_list_end(struct node *node, const struct list_end *end, size_t length);

/* file-handles.c: a write or a lock through this handle is sent to the caller's machine. */
void handles_note_change(struct handles *handles, uint64_t id, bool is_lock);
bool handles_has_changed(const struct handles *handles, uint64_t id);
/* A FLUSH is sent. Returns true if the handle has unconfirmed changes, so that the close must wait for the answer. */
bool handles_begin_flush(struct handles *handles, uint64_t id, uint64_t request);
/* A successful answer to such a FLUSH confirms the changes that were sent before it. */
void handles_note_answer(struct handles *handles, const struct fuse_out_header *answer, size_t length);
/* Forgets the handle. Returns true if the caller's machine may still have locks or a write error for it. */
bool handles_release(struct handles *handles, uint64_t id);
/* Returns the answer to OPENDIR. Pass its `fh` to handles_release_directory. */
struct fuse_open_out handles_open_directory(struct handles *handles, uint64_t directory);
void handles_release_directory(struct handles *handles, uint64_t id);

/* notifier.c: returns false and errno if the thread cannot start. */
bool notifier_start(struct notifier *notifier, const struct node *node, int events);
bool notifier_is_idle(struct notifier *notifier);
void notifier_add(struct notifier *notifier, enum notification_kind kind, const void *bytes, size_t length);

/* watchdog.c: call it before any thread starts. Both return false and errno if they fail. */
bool watchdog_start(struct node *node);
/* Gives the calling thread a descriptor table of its own, with only what a notifier needs. */
bool isolate_notifier(const struct node *node, int events);

/* namespace-usage.c: whether any process other than dsh's own uses the view. `proc` is the node's /proc. */
bool is_view_in_use(int proc);

/* prefetch-cache.c: `store` is a FUSE_NOTIFY_STORE of a whole file. */
void prefetched_keep(struct prefetched *prefetched, const void *store, size_t length);
/* A program opens the file: gives its content to the kernel. False: there is none. */
bool prefetched_give(struct prefetched *prefetched, uint64_t nodeid, int kernel);
/* The same for a file that programs may have opened already. */
void prefetched_keep_content(struct prefetched *prefetched, uint64_t nodeid, const void *bytes,
                             size_t length);
/* Where the content is that the request wants, and its length; or NULL. */
const void *prefetched_find(const struct prefetched *prefetched, uint64_t nodeid,
                            const struct fuse_read_in *wanted, size_t *length);
void prefetched_keep_attributes(struct prefetched *prefetched, const struct known_attributes *known);
/*
 * A program on this node has written the file. If that has made all of a small file, its content is known, and
 * programs read it soon. The size is known only to who has made the file.
 */
void prefetched_note_write(struct prefetched *prefetched, uint64_t nodeid, const struct fuse_write_in *in);
void prefetched_keep_removed(struct prefetched *prefetched, const void *removed, size_t length);
/* Something may have made that name; `directory` 0: any. */
void prefetched_forget_removed(struct prefetched *prefetched, uint64_t directory);
/* The file has changed, or the kernel has forgotten it. */
void prefetched_drop(struct prefetched *prefetched, uint64_t nodeid);

/* user-namespace.c: false, and errno, if that is not possible. `user` and `group` are the caller's at home. */
bool enter_namespaces(struct node *node, uid_t user, gid_t group);

/* view.c: moves this process into new namespaces, and opens both mounts. Returns 0, or -1 after a message. */
int view_open(struct node *node, uid_t user, gid_t group);
/*
 * Makes the root of the view, and then carries out orders such as `caller PATH`. Both return 0 or the error. They
 * ask for files, so these must be served meanwhile.
 */
int view_enter(void);
int view_show(const char *order);
/*
 * bind-mounts.c: shows at `target` what a part of the view (`caller`, `system` or `node`) has at `path`, unless it is there
 * already. Returns 0 or the error.
 */
int bind_part(const char *part, const char *path, const char *target);
/* open-in-root.c: opens a path (O_PATH) as it is below that root, whose links may be absolute. Returns -1 and errno if it cannot. */
int open_below(const char *root, const char *path);

/* gpu-drivers.c */
void show_drivers(void);

#endif
