/* Connects our standard streams and our terminal with those of a command on another node. */
#ifndef DSH_STREAMS_H
#define DSH_STREAMS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "keyboard.h"
#include "link.h"
#include "stdio-setup.h"
#include "stream.h"
#include "terminal.h"

struct streams {
	const struct standard *standard;
	struct terminal *terminal;
	bool is_open;
	/* Has ended from the beginning if the command's input is its terminal. */
	struct source input;
	struct keyboard keyboard;
	struct sink outputs[STREAM_COUNT];
	bool is_output_open[STREAM_COUNT];
	/*
	 * Some input could not be read or some output not written, for another reason than that the
	 * reader is gone.
	 */
	bool has_loss;
	int watched_input;
	int watched_outputs[STREAM_COUNT];
};

/* Call it only after the command has started, because input that was read cannot be put back. */
void streams_open(struct streams *streams, const struct standard *standard, struct terminal *terminal);
/* Returns false if the agent has sent more than its window. */
bool streams_data(struct streams *streams, struct link *link, uint8_t stream, const uint8_t *bytes,
                  size_t length);
void streams_credit(struct streams *streams, uint8_t stream, uint32_t bytes);
/* The command no longer reads this stream. */
void streams_broken(struct streams *streams, uint8_t stream);
/* The command has changed the modes of its terminal. */
void streams_modes(struct streams *streams, const uint8_t *modes);
/* The size of our terminal has changed. */
void streams_resized(const struct streams *streams, struct link *link);

/* Adds the descriptors to wait for. Returns the longest time to wait, or -1 for no limit. */
int streams_watch(struct streams *streams, struct watch_list *list, const struct link *link);
void streams_handle(struct streams *streams, const struct watch_list *list, struct link *link);

/* The command has ended: stops reading input. */
void streams_end(struct streams *streams);
/* Writes the remaining output. If not `is_patient`, gives up on a reader that takes nothing for a while. */
void streams_flush(struct streams *streams, struct link *link, bool is_patient);

#endif
