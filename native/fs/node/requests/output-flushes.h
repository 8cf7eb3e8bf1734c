/* Asks the runner whether a command's redirected output has reached its file (FLUSH_SOCKET_NAME). */
#ifndef DSH_OUTPUT_FLUSHES_H
#define DSH_OUTPUT_FLUSHES_H

#include <stdbool.h>

#include "map.h"

/* A command whose output is redirected to a file. Its flushes are numbered from 1, and run one at a time. */
struct redirected_command {
	int socket;
	/* The command's ID, or 0 until the runner has sent it. */
	uint32_t id;
	uint64_t requested_flush;
	uint64_t completed_flush;
	bool has_lost_output;
};

/* The connections from the runner. */
struct output_flushes {
	int listener;
	/* An epoll(7) descriptor that is readable when receive_flush_results has work to do. */
	int epoll;
	/* Each struct redirected_command by its ID, until the command has finished. */
	struct map commands;
};

/* Listens in the working directory. Returns false and sets errno on failure. */
bool output_flushes_open(struct output_flushes *flushes);
/* Brings `commands` up to date, without blocking. */
void receive_flush_results(struct output_flushes *flushes);
/* Returns the number of a flush that covers all of the command's output so far. */
uint64_t request_flush(struct redirected_command *command);

#endif
