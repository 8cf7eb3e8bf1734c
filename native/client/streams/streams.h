/* Connects the client's standard streams and terminal to those of a remote command. */
#ifndef DSH_STREAMS_H
#define DSH_STREAMS_H

#include <stdbool.h>

#include "descriptor-relay.h"
#include "keyboard.h"
#include "link.h"
#include "stdio-setup.h"
#include "stream.h"
#include "terminal.h"

/* The local endpoints of a remote command's streams. */
struct streams {
	const struct stdio_setup *stdio;
	struct terminal *terminal;
	bool is_open;
	/*
	 * The source that reads stdin and sends it to the command. It stays closed if `keyboard` forwards the
	 * input to a remote terminal, or `inherited` relays a pipe or socket.
	 */
	struct source input;
	struct keyboard keyboard;
	struct sink outputs[STREAM_COUNT];
	struct descriptor_relay inherited;
	/*
	 * True if reading the input or writing an output has failed. A write to a pipe that has no reader does
	 * not count as a failure.
	 */
	bool has_io_error;
	/* When to give up on the outputs unless they make progress, or 0 before streams_limit_stalls. */
	int64_t stall_deadline_ms;
	/*
	 * The indexes of the input and the outputs in the `struct watch_list` that is passed to poll(2), or -1
	 * for those that are not being polled.
	 */
	int input_watch_index;
	int output_watch_indexes[STREAM_COUNT];
};

/*
 * Starts forwarding the streams. Call it only after the command has started, because input that dsh has read
 * cannot be put back if the command fails to start.
 */
void streams_open(struct streams *streams, const struct stdio_setup *stdio, struct terminal *terminal,
                  const struct options *options);
/*
 * Handles a frame about a stream or the terminal, and ignores any other. Returns false if the agent has exceeded
 * its flow control window.
 */
bool streams_handle_frame(struct streams *streams, const struct frame *frame, struct link *link);
/* Sends the current size of the local terminal in a RESIZE frame. */
void streams_send_window_size(const struct streams *streams, struct link *link);

/* Adds the descriptors to poll to `list`. Returns a poll(2) timeout, or -1 for no limit. */
int streams_watch(struct streams *streams, struct watch_list *list, const struct link *link);
/* Reads and writes the descriptors that poll(2) reported as ready. */
void streams_handle_events(struct streams *streams, const struct watch_list *list, struct link *link);

/* Limits stalls from now on: the runner is told to discard the remaining output if its reader stalls for a second. */
void streams_limit_stalls(struct streams *streams);
/* Stops reading input. Call it when the command has exited. */
void streams_close_input(struct streams *streams);
/*
 * Writes the remaining output. Unless `waits_forever` is set, gives up if the process that reads the output
 * stalls for a second.
 */
void streams_flush(struct streams *streams, struct link *link, bool waits_forever);

#endif
