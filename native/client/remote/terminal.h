/*
 * Our terminal, for a command on another node.
 *
 * It belongs to the shell, and so keeps its modes until the command changes those of its own terminal
 * there: an editor, a pager, a password. Then this one gets the same modes. So ^C and ^Z reach all
 * processes here, as they would without dsh, and lines end as they should.
 */
#ifndef DSH_TERMINAL_H
#define DSH_TERMINAL_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <termios.h>

#include "stdio-setup.h"

struct terminal {
	/* -1: there is none. */
	int descriptor;
	/* It edits, echoes and sends what is typed. False with -t, if the input is something else. */
	bool has_keyboard;
	struct winsize window;
	/* For the command's terminal (terminal_modes_write). */
	uint8_t modes[TERMINAL_MODES_BYTES];
	/* The key that ends the input. */
	uint8_t end_key;
	/* The command's terminal adds a carriage return to each line, and ours does so again. */
	bool adds_returns;
	/* The command has changed the modes; `before` has the earlier ones. */
	bool is_changed;
	struct termios before;
};

/* A job in the background is not told when `fg` moves it to the foreground, so it must look. */
enum { LOOK_AGAIN_MS = 250 };

/* True if this process must leave the terminal alone; never without job control. */
bool is_in_background(int terminal);
/* Decides what the command is told about the terminal. Removes a terminal that is gone from `standard`. */
void terminal_plan(struct terminal *terminal, struct standard *standard, enum terminal_wish wish);
/*
 * Sets the modes that the command has set on its node. In the background, the kernel stops us for
 * that, just as it would stop the command.
 */
void terminal_follow(struct terminal *terminal, const uint8_t *modes);
/* Restores the modes of the beginning, for a command that could not do so itself. */
void terminal_restore(struct terminal *terminal);

#endif
