/*
 * Relays the streams of a job's inherited descriptors. Each is a pipe, or a socket pair if it has both directions.
 * Unlike for stream 0, CREDIT reports what the command has really read, because the client consumes only that much.
 */
#ifndef DSH_INHERITED_STREAMS_H
#define DSH_INHERITED_STREAMS_H

#include "command/command.h"
#include "stream.h"

struct job;

/* The runner's end of one stream. */
struct inherited_stream {
	struct sink input;
	struct source output;
	/*
	 * The descriptor that shows how much input is unread: the command's end of a socket, an end of a
	 * pipe, or -1.
	 */
	int probe;
	/* True once EOF has been passed on. A pipe's probe is then the read end instead of the write end. */
	bool has_passed_eof;
	bool is_socket;
	/* True if the client has yet to be told when the command is done with the descriptor. */
	bool should_report_close;
	bool has_input_ended;
	/* True if the command called shutdown(2) before it closed the socket, and EOF must follow the output. */
	bool has_pending_shutdown;
	/* In how many consecutive checks no process of the job had the socket. */
	int missing_count;
	uint64_t credited_bytes;
	/* When input was last written or read, and when to measure it and to check the socket next. */
	int64_t active_ms;
	int64_t measure_at_ms;
	int64_t check_at_ms;
	/* Indexes into the watch list, or -1. */
	int input_watch_index;
	int output_watch_index;
};

/*
 * Opens the streams, and stores the command's ends in `ends`, which the caller must close. Returns false and sets
 * errno on failure. Call inherited_streams_close in either case.
 */
bool inherited_streams_open(struct job *job, const struct command *command, int *ends);
/* Handles a frame for which is_inherited_frame is true. Returns false on a protocol violation. */
bool inherited_streams_handle_frame(struct job *job, const struct frame *frame, struct link *link);
/* Adds the descriptors and deadlines to the watch list. */
void inherited_streams_watch(struct job *job, struct watch_list *list, bool is_paused);
/* Handles the events that poll(2) reported, and the deadlines. */
void inherited_streams_handle_events(struct job *job, const struct watch_list *list, struct link *link);
/* Sends CREDIT for what the command has read. Call it before relaying output, which may respond to that input. */
void inherited_streams_report_reads(struct job *job, struct link *link);
/* Ends the input, and limits the output to what is buffered. It may be called repeatedly. */
void inherited_streams_finish(struct job *job, struct link *link);
/* Closes and frees the streams. */
void inherited_streams_close(struct job *job);

#endif
