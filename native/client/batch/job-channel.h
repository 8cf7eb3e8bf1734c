/*
 * The node's end of a batch job's channel to the job service (src/core/wire/job-service.ts). The script has files of
 * its own, so the job's stdout is free to carry requests, and its stdin the responses. Besides the runner's own, the
 * channel relays the requests of the Slurm commands in the job, one for each connection to a socket.
 */
#ifndef DSH_BATCH_JOB_CHANNEL_H
#define DSH_BATCH_JOB_CHANNEL_H

#include <poll.h>
#include <stdbool.h>

#include "buffer.h"

/* A connection to the socket. */
struct relayed_client {
	int socket;
	/* The key of its request, or empty while that is incomplete. */
	char key[48];
	struct buffer request, response;
};

/* The state of the channel. */
struct job_channel {
	int listener;
	struct relayed_client *clients;
	size_t client_count;
	struct buffer received;
	bool has_ended;
	/* The runner's own request while it is unanswered, and then the response, without its key. */
	struct buffer request, response;
	/* Called for each signal that the service sends. */
	void (*on_signal)(void *context, int number, const char *target);
	void *context;
};

/* Sends a request whose only field is a list of NUL-terminated strings. */
void send_channel_request(struct job_channel *channel, const char *op, const struct buffer *strings);
/* Decodes the response to that request. Returns false if there is none yet, or after printing a refusal. */
bool take_channel_response(struct job_channel *channel, struct buffer *strings);
/* Does the channel's work, after waiting for it or for `others` as poll(2) does. */
void poll_channel(struct job_channel *channel, struct pollfd *others, size_t other_count, int timeout_ms);
/* Appends the hexadecimal form of bytes to a buffer. */
void append_hex(struct buffer *text, const void *bytes, size_t length);

#endif
