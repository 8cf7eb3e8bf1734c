/* Relays the streams of inherited descriptors. runner/job/inherited-streams.h is the other end. */
#ifndef DSH_DESCRIPTOR_RELAY_H
#define DSH_DESCRIPTOR_RELAY_H

#include "descriptor-table.h"
#include "stream.h"

/* The local end of one descriptor's stream. */
struct relayed_descriptor {
	const struct inherited_descriptor *entry;
	uint8_t stream;
	/* Input that was sent, but that the command has not read yet. */
	struct buffer unread;
	/* The result of watch_arrivals, or -1 until it is needed. */
	int arrivals;
	/* How much of the input the command has read, until `read_ahead` takes over. */
	uint64_t consumed_bytes;
	/* The source that sends standard input without waiting for the command, once that has read enough of it. */
	struct source read_ahead;
	bool is_reading_ahead;
	/* The sink for the command's output, which is opened when the first output arrives. */
	struct sink output;
	/* True while there may be more input to peek at. */
	bool is_peeking;
	/* True once the command has read or written anything. */
	bool is_used;
	/* What to do once the pending output is written. */
	bool should_shut_down;
	bool should_close;
	bool is_closed;
	bool has_failed;
	/* Indexes into the watch list, or -1. */
	int input_watch_index;
	int output_watch_index;
};

/* The local ends of all inherited descriptors. */
struct descriptor_relay {
	struct relayed_descriptor *list;
	size_t count;
	const struct options *options;
};

/* Starts relaying. Call it when the command has started. */
void descriptor_relay_open(struct descriptor_relay *relay, const struct descriptor_table *table,
                           const struct options *options);
/* Handles a frame for which is_inherited_frame is true. Returns false if the node has violated flow control. */
bool descriptor_relay_handle_frame(struct descriptor_relay *relay, const struct frame *frame,
                                   struct link *link);
/* Adds the descriptors to poll to `list`. */
void descriptor_relay_watch(struct descriptor_relay *relay, struct watch_list *list, const struct link *link);
/* Reads and writes the descriptors that poll(2) reported as ready. */
void descriptor_relay_handle_events(struct descriptor_relay *relay, const struct watch_list *list,
                                    struct link *link);
/* Stops reading, and closes each stream once its output is written. Call it when the command has exited. */
void descriptor_relay_finish(struct descriptor_relay *relay);
/* Returns whether an error was printed that the command could not see. */
bool descriptor_relay_has_failed(const struct descriptor_relay *relay);

#endif
