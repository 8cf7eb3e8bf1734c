/*
 * The caller's end of the relays for named pipes (pipe-protocol.h). A worker applies the export policy, and one thread
 * runs all relays, so that a pipe never delays a request for a file.
 */
#ifndef DSH_SERVE_PIPES_H
#define DSH_SERVE_PIPES_H

#include <poll.h>

#include "../pipe-protocol.h"
#include "request.h"

/* A command whose processes have opened the pipe. */
struct pipe_client {
	struct pipe_client *next;
	struct command *command;
	/* DAEMON_BIT or 0. */
	uint32_t daemon_bit;
};

/* The caller's end of a relay. */
struct local_pipe {
	struct local_pipe *next;
	struct server *server;
	uint64_t id;
	uint64_t nodeid;
	/* Newest first, and never empty. */
	struct pipe_client *clients;
	/* An O_PATH descriptor for the FIFO, and its ends, of which at most one is open. */
	int fifo;
	int reader;
	int writer;
	/* Masks of `enum pipe_usage`: what remote processes do, and what they may do. */
	uint32_t usage;
	uint32_t permitted;
	/* True while the node believes that the open end has a peer. */
	bool has_peer;
	bool has_had_writer;
	/* True from PIPE_NO_WRITER until PIPE_RESUME. */
	bool is_paused;
	/* True if the remote reader is expected to keep the pipe open at end of file. */
	bool is_persistent;
	bool is_closing;
	bool is_fenced;
	/* The remote thread that has last been refused with a notice. */
	uint32_t refused_thread;
	/* The result of schedule_pipe_check, or 0 after an event. */
	int64_t check_ms;
	/* Until when a closing relay keeps unread data in the pipe for its successor, or 0. */
	int64_t linger_ms;
	/* When to tell the user that data is stuck on the node, 0 if none is, or NEVER after the notice. */
	int64_t notice_ms;
	/* The records that wait for room in the pipe, and those that the node has not acknowledged. */
	struct buffer received;
	struct buffer sent;
	struct pipe_window window;
};

/* pipe-thread.c */

/* Handles OPCODE_PIPE. The request's inode may be NULL. */
request_handler do_pipe;
/* Returns true if an earlier relay is still writing to the same FIFO. */
bool has_predecessor(const struct local_pipe *pipe);

/* pipe-transfer.c */

/* Looks for a peer, and moves as much data as possible without blocking. */
void run_local_pipe(struct local_pipe *pipe);
/* Returns what run_local_pipe is waiting for. */
struct pollfd watch_local_pipe(const struct local_pipe *pipe);
/* Opens an end of the FIFO without blocking. Returns -1 on failure. */
int open_local_end(const struct local_pipe *pipe, int access_mode);
/* Sends a message without data. */
void send_pipe_event(const struct local_pipe *pipe, enum pipe_message_type type, uint32_t value);
/* Writes the FIFO's path to a buffer of PATH_MAX bytes, and returns it. */
const char *find_pipe_path(const struct local_pipe *pipe, char *path);

/* pipe-leftovers.c */

/*
 * Closes the read end, after putting back the records that no remote process has read: these, and the unacknowledged
 * ones. Fails the latest command if another reader would get wrong data.
 */
void return_leftovers(struct local_pipe *pipe, const uint8_t *records, size_t length);

/* pipe-requests.c */

/* A message from the node, with what its worker has found out. */
struct pipe_request {
	uint64_t nodeid;
	/* For PIPE_OPEN: as in struct local_pipe. */
	int fifo;
	uint32_t permitted;
	/* The size of the records that follow. */
	size_t length;
	struct pipe_message message;
	uint8_t records[];
};

/* Applies a message to its relay. */
void handle_pipe_request(struct local_pipe *pipe, const struct pipe_request *request);
/* Responds to PIPE_OPEN with 0 or an errno value. */
void send_pipe_opened(struct server *server, struct pipe_message request, int error);
/* Calls run_local_pipe, or closes the ends if all of the relay's commands are fenced. */
void run_pipe_unless_fenced(struct local_pipe *pipe);
/* Closes and frees a relay. */
void free_local_pipe(struct local_pipe *pipe);

#endif
