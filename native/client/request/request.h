/*
 * Builds the REQUEST frame, which describes a command and its placement options to the agent. One of its fields
 * holds the payload of START, the frame with which the agent later tells the runner to start the command.
 * src/core/wire/request.ts specifies REQUEST, and src/core/wire/command.ts specifies START.
 */
#ifndef DSH_REQUEST_H
#define DSH_REQUEST_H

#include <stdbool.h>

#include "buffer.h"
#include "mount-kind.h"
#include "options/options.h"
#include "process/outcome.h"
#include "streams/stdio-setup.h"
#include "streams/terminal.h"

/* The inputs and results of build_request. */
struct request {
	const struct options *options;
	const struct stdio_setup *stdio;
	struct terminal *terminal;
	/* Where to store the error if the request cannot be built. */
	struct outcome *outcome;
	/* The kind of filesystem that holds the current directory. */
	enum mount_kind cwd_mount_kind;
	/* The payload of REQUEST. */
	struct buffer payload;
	/* True if the coherence barrier must run after the command. */
	bool needs_barrier_after_command;
};

/*
 * Encodes the fields into `request->payload`. This examines files, so it may block on an NFS server; dsh exits
 * if that takes longer than --coherence-timeout. Returns false and sets `request->outcome` if the request
 * cannot be built.
 */
bool build_request(struct request *request);
/* Adds the fields that describe the command itself, which are the payload of START. */
void put_command_fields(struct buffer *buffer, struct request *request, const char *directory);
/* Encodes a REQUEST for the job service, which reads the environment and the process attributes from /proc. */
void build_submission(struct buffer *buffer, const struct options *options);

#endif
