/*
 * Forwards terminal input to a remote command on demand.
 *
 * Typed input belongs to the local shell until a process of the command waits for it, and only the remote node
 * can detect that. So the client and the runner use a handshake, with a KEYS frame in each direction (see also
 * runner/job/keyboard.h):
 *
 *   1. The client sends KEYS to mean "input is available", but leaves the input unread.
 *   2. The runner responds with KEYS to mean "a process is waiting to read it".
 *   3. The client reads the input and sends it as DATA.
 *
 * Whatever the command never reads remains available to the shell.
 */
#ifndef DSH_CLIENT_KEYBOARD_H
#define DSH_CLIENT_KEYBOARD_H

#include <stdbool.h>
#include <stdint.h>

#include "link.h"
#include "stdio-setup.h"
#include "terminal.h"

/* The state of input forwarding. */
struct keyboard {
	/* The descriptor to poll for input, or -1 if the command gets no terminal input. */
	int terminal;
	/* A mask of the standard descriptors that refer to this terminal. */
	uint8_t terminal_mask;
	/* A second descriptor for the same terminal, opened for reading when input is first needed. */
	int input;
	/* True if the client has sent KEYS and the runner has not responded yet. */
	bool is_awaiting_runner;
	/* True if a remote process is waiting for input. */
	bool is_reader_waiting;
	/*
	 * The index of `terminal` in the watch list (the array for poll(2)), or -1 if it is not being polled.
	 */
	int watch_index;
};

/* Initializes `keyboard`. Nothing is opened or read yet. */
void keyboard_init(struct keyboard *keyboard, const struct stdio_setup *stdio,
                   const struct terminal *terminal);
/* Handles a KEYS frame from the runner, which means that a remote process is waiting for input. */
void keyboard_handle_input_wanted(struct keyboard *keyboard);
/* Restarts the handshake. Call it when the terminal modes change. */
void keyboard_reset(struct keyboard *keyboard);
/* Adds the terminal to `list` if it should be polled. Returns a poll(2) timeout, or -1 for no limit. */
int keyboard_watch(struct keyboard *keyboard, struct watch_list *list);
/*
 * Handles available input after poll(2): sends the input if a remote process is waiting for it, and otherwise
 * sends KEYS to the runner.
 */
void keyboard_handle(struct keyboard *keyboard, const struct watch_list *list, struct link *link);
/* Stops forwarding terminal input. */
void keyboard_close(struct keyboard *keyboard);

#endif
