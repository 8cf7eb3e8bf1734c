/*
 * Describes a command to the agent: a REQUEST frame, which contains all fields of START. The
 * specifications are src/core/wire/request.ts and command.ts.
 */
#ifndef DSH_REQUEST_H
#define DSH_REQUEST_H

#include <stdbool.h>

#include "buffer.h"
#include "mount-kind.h"
#include "options/options.h"
#include "outcome.h"
#include "signals.h"
#include "stdio-setup.h"
#include "remote/terminal.h"

struct request {
	const struct options *options;
	/* The name of the detached job; NULL in the foreground. */
	const char *job;
	const struct standard *standard;
	struct terminal *terminal;
	struct signals *signals;
	/* Says why, if there can be no request. */
	struct outcome *outcome;
	/* The file system of the current directory. */
	enum mount_kind mount;
	/* What the agent gets first: HELLO and REQUEST. */
	struct buffer frames;
	bool is_ready;
	/* The files must be checked after the command. */
	bool is_coherent;
};

/*
 * Writes the frames. That reads files, so it may have to wait for a file server. The time limit for files
 * then ends dsh. Returns false if there can be no request.
 */
bool make_request(struct request *request);

#endif
