/*
 * Keeps a command's output in order with its changes to forwarded files. Output follows earlier writes
 * (write-barrier.h), and destructive requests follow earlier redirected output (fs/node/requests/output-flushes.h).
 */
#ifndef DSH_OUTPUT_ORDER_H
#define DSH_OUTPUT_ORDER_H

#include "command/command.h"
#include "link.h"

struct job;

/* The runner's side of a job's flush socket (command-registry.h). */
struct output_flush {
	/* The socket, or -1. */
	int socket;
	int watch_index;
	/* The mask of the streams that are redirected to a file, and whether writing one has failed. */
	int streams;
	bool has_failed;
	/* Whether a request is pending, and how much of each stream the client must write to complete it. */
	bool is_pending;
	uint64_t target_bytes[STREAM_COUNT];
};

/* Connects a job to its remote filesystem, if it has one. Returns false and sets errno on failure. */
bool output_order_open(struct job *job, const struct command *command);
/* Responds to the pending flush request if it is complete, and then watches for the next. */
void output_order_watch(struct job *job, struct watch_list *list);
/* Receives a flush request. */
void output_order_handle_events(struct job *job, const struct watch_list *list);
/* Undoes output_order_open, even if that has failed. */
void output_order_close(struct job *job);

#endif
