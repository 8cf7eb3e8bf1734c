/*
 * What all handlers have in common. A handler, `do_NAME`, takes the request's context and its decoded arguments.
 * It returns 0, an errno value for the response, NO_RESPONSE or SUSPENDED.
 */
#ifndef DSH_SERVER_REQUEST_H
#define DSH_SERVER_REQUEST_H

#include "server/commands/commands.h"
#include "server/runtime/mailbox.h"

/* The context of a request in progress, with the buffer for its response. */
struct request {
	/* The task that runs the handler again when it is posted. */
	struct task task;
	/* The command that made the request. */
	struct command *command;
	const struct fuse_in_header *header;
	/* The inode that the request addresses. For RELEASE, it may be NULL. */
	struct inode *inode;
	/* The body of the response, with a capacity of DATA_BYTES_MAX. */
	void *out;
	size_t out_length;
	/* True if the request runs for the second time, after offload_call has finished with `offload_error`. */
	bool is_resumed;
	int offload_error;
};

/* The results of a handler, besides 0 and errno values. */
enum {
	/* The request takes no response, or the response is sent separately. */
	NO_RESPONSE = -1,
	/* The request will run again (offload_call, do_fetch). */
	SUSPENDED = -2,
};

/* A system call on `descriptor`, or on `name` in that directory. Returns 0 or an errno value. */
typedef int offload_function(int descriptor, const char *name);

/* Queues the response to a request. `error` is a positive errno value, or 0; an error response has no body. */
void send_response(struct server *server, const struct fuse_in_header *header, int error, const void *body,
                   size_t length);
/* Sets the length of the response body, and returns the zeroed buffer for it. */
void *init_response(struct request *request, size_t length);
/*
 * Adds a name to the response to READDIR or READDIRPLUS. Returns NULL if it does not fit, and otherwise the start of
 * the entry, which for READDIRPLUS is a zeroed fuse_entry_out.
 */
void *append_dirent(struct request *request, const struct fuse_read_in *in, struct fuse_dirent *entry,
                    const char *name);
/*
 * Opens `directory`, and checks that the export policy allows `name` to be looked up or, with `is_change`, to be
 * modified. Returns 0 or an errno value.
 */
int check_entry(struct filesystem *fs, struct inode *directory, const char *name, bool is_change);
/*
 * Runs `call` in another thread, closes `descriptor`, and then runs the request's handler again, with the result
 * in `offload_error`. `name` is NULL or part of the request. Returns SUSPENDED, which the handler must return at
 * once.
 */
int offload_call(struct filesystem *fs, struct request *request, offload_function *call, int descriptor,
                 const char *name);

#endif
