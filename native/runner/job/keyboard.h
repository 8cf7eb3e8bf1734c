/*
 * Keyboard input for a command whose pseudoterminal mirrors the client's terminal.
 *
 * Unlike ssh, the client does not put its own terminal into raw mode. That terminal still edits and echoes
 * lines, and handles ^C. The command's pseudoterminal has the EXTPROC flag, so that it does not repeat that
 * processing. Keystrokes are forwarded only when a remote process reads them, so any other typeahead remains
 * available to the local shell. The runner reports remote events to the client with two types of frame:
 *
 * MODES means that a program has changed its terminal modes. The client applies the same modes.
 *
 * KEYS means that a process is waiting for input. When the user has typed something, the client sends a KEYS
 * frame as a request. The runner polls until a process reads the terminal, and responds with its own KEYS
 * frame. The client then forwards the input that it can read without blocking.
 */
#ifndef DSH_KEYBOARD_H
#define DSH_KEYBOARD_H

#include <stdbool.h>
#include <stdint.h>

#include "command/command.h"
#include "frame.h"
#include "link.h"
#include "stream.h"

/* A job, as defined in job.h, which includes this header. */
struct job;

/* The keyboard state of one job. */
struct keyboard {
	/*
	 * The sink that buffers the client's keystrokes and writes them to the command's terminal. It is
	 * closed if there is no terminal.
	 */
	struct sink keystroke_sink;
	/* The index of the sink's descriptor in the current watch list, or -1. */
	int sink_watch_index;
	/* True from the client's KEYS request until the runner responds to it. */
	bool has_keys_request;
	/* When to poll next for a process that reads the terminal, and the current backoff interval. */
	int64_t next_poll_ms;
	int poll_interval_ms;
	/*
	 * The value of `poll_interval_ms` at which the runner responds to the KEYS request even if it has
	 * seen no process read the terminal. This applies only in noncanonical mode.
	 */
	int reader_wait_ms;
	/* The terminal modes that were last exchanged with the client, in the START frame or a MODES frame. */
	uint8_t modes[TERMINAL_MODES_BYTES];
	/*
	 * When to set the terminal's EXTPROC flag again, or NEVER if no restore is pending. A program such as
	 * `stty sane` may clear the flag.
	 */
	int64_t restore_extproc_at_ms;
};

/* Initializes the job's keyboard state. `job->terminal` must already be set. */
void keyboard_init(struct job *job, const struct command *command);
/*
 * Handles the client's KEYS request, which means that the user has typed something: starts polling for a
 * process that reads the terminal.
 */
void keyboard_handle_input_available(struct keyboard *keyboard);
/* Writes keystrokes to the terminal. Returns false if the client has exceeded its flow control window. */
bool keyboard_write(struct job *job, struct link *link, const uint8_t *keystrokes, size_t length);
/* Updates the keyboard state for a signal that is about to be sent to the command. */
void keyboard_handle_signal(struct keyboard *keyboard, int number);
/* Reads from `output` and sends the data to the client, interleaved with any changes to the terminal modes. */
void relay_output_and_modes(struct job *job, struct source *output, struct link *link);
/*
 * Relays all buffered terminal output. Call it when the command is stopped (^Z), because an editor restores the
 * screen at that point, and that output must arrive before the local shell prints its prompt.
 */
void drain_output_and_modes(struct job *job, struct link *link);

/*
 * Adds the terminal to the watch list if keystrokes are waiting to be written. Also shortens the list's
 * timeout, so that poll(2) returns when the keyboard's next timer is due.
 */
void keyboard_watch(struct job *job, struct watch_list *list);
/* Writes pending keystrokes if the terminal is ready for them, and runs the keyboard's timers that are due. */
void keyboard_handle_events(struct job *job, const struct watch_list *list, struct link *link);

#endif
