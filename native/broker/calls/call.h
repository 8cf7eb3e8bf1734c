/* An intercepted system call. */
#ifndef DSH_CALL_H
#define DSH_CALL_H

#include <netinet/in.h>
#include <sys/types.h>
#include <sys/un.h>

#include "interception.h"

/* The result, other than 0 or an errno value, which means that the kernel must execute the call itself. */
enum { LEAVE_TO_KERNEL = -1 };

/* The kernel's internal result of an interrupted call. It restarts the call, or fails it with EINTR. */
enum { ERESTARTSYS = 512 };

/* A socket address of any family. A Unix path that fills `sun_path` is still followed by a NUL. */
union address {
	struct sockaddr any;
	struct sockaddr_in ipv4;
	struct sockaddr_in6 ipv6;
	struct sockaddr_un local;
	struct sockaddr_storage storage;
};

/* What a command's processes have done with Landlock so far (landlock.c). */
struct landlock_use {
	/* Whether any ruleset restricts connections of this kind. */
	bool restricts_tcp;
	bool restricts_unix;
	/* Whether a process has enforced a ruleset without no_new_privs, as only root can. */
	bool is_privileged;
};

/* An intercepted call. */
struct call {
	enum call_kind kind;
	/* The node's /proc. */
	int proc;
	/* The seccomp listener, and its ID for the call. */
	int listener;
	uint64_t id;
	pid_t thread_id;
	/* The ID of the command, which may have exited. Known only with one of the flags. */
	uint32_t command;
	bool forwards_sockets, reports_connections;
	struct landlock_use landlock;
	uint64_t arguments[3];
	/* The destination of connect(2). */
	union address address;
	/* Performs the call on its thread. Returns 0, an errno value or LEAVE_TO_KERNEL. */
	int (*perform)(const struct call *call);
};

/* Ends a call with 0, an errno value or LEAVE_TO_KERNEL. Does nothing if the call has already ended. */
void respond(const struct call *call, int result);
/* Runs `perform` on a new thread, and responds with its result. Returns false if there is no thread for it. */
bool start_call(const struct call *call, int (*perform)(const struct call *call));
/* Returns the PID of the calling thread's process. */
pid_t read_process_id(const struct call *call);
/* Returns a duplicate of the descriptor in the call's first argument, or -1 with errno set. */
int duplicate_descriptor(const struct call *call);
/* Returns the mount_kind of the filesystem with this st_dev, or -1 on failure. */
int read_mount_kind(const struct call *call, dev_t device);
/* Returns true if the calling thread is in the broker's namespace of this kind, such as "net". */
bool shares_namespace(const struct call *call, const char *kind);
/* Returns true if the thread still waits for the response. */
bool is_call_pending(const struct call *call);
/* Returns true if a signal waits for the call to end. */
bool has_pending_signal(const struct call *call);
/*
 * Brackets work on behalf of a thread. A thread whose call was interrupted may already have made the next one, which
 * must not overtake that work.
 */
void set_attempt_in_progress(const struct call *call, bool is_in_progress);

#endif
