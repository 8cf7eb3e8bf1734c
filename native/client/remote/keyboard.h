/*
 * Passes on what is typed at our terminal.
 *
 * What is typed belongs to the shell until a process of the command waits for it. Only the node can see
 * that. So something typed is left unread until the node says KEYS (runner/keyboard.h). What the
 * command never reads is still there for the shell.
 */
#ifndef DSH_CLIENT_KEYBOARD_H
#define DSH_CLIENT_KEYBOARD_H

#include <stdbool.h>
#include <stdint.h>

#include "link.h"
#include "stdio-setup.h"
#include "terminal.h"

struct keyboard {
	/* Our terminal, to wait for a key; -1: the command gets none. */
	int terminal;
	/* A bit for each of descriptors 0, 1 and 2 that is this terminal. */
	uint8_t terminals;
	/* The same, opened for reading when the first key is wanted. */
	int input;
	/* The node was told of a key. */
	bool is_asked;
	/* A process waits for a key. */
	bool is_wanted;
	int watched;
};

void keyboard_open(struct keyboard *keyboard, const struct standard *standard,
                   const struct terminal *terminal);
/* KEYS has come. */
void keyboard_want(struct keyboard *keyboard);
/* The modes of the terminal have changed, so an earlier answer no longer counts. */
void keyboard_ask_again(struct keyboard *keyboard);
/* Returns the longest time to wait, or -1 for no limit. */
int keyboard_watch(struct keyboard *keyboard, struct watch_list *list);
void keyboard_handle(struct keyboard *keyboard, const struct watch_list *list, struct link *link);
void keyboard_close(struct keyboard *keyboard);

#endif
