/*
 * Mirrors terminal modes between the local terminal and a remote command's pseudoterminal (the remote
 * terminal).
 *
 * The local terminal belongs to the shell, so dsh initially leaves its modes unchanged. As a result, ^C and ^Z
 * reach all local processes as they would without dsh, and line endings stay correct. When the command changes
 * the modes of the remote terminal, as an editor, a pager or a password prompt does, dsh applies the same modes
 * to the local terminal.
 */
#ifndef DSH_TERMINAL_H
#define DSH_TERMINAL_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <termios.h>

#include "stdio-setup.h"

/* The state of the local terminal that matters to a remote command. */
struct terminal {
	/* The local terminal's descriptor, or -1 if there is no terminal. */
	int descriptor;
	/*
	 * True if the command's terminal input is typed at the local terminal, which then handles line editing
	 * and echo. False if -t connects the command's stdin to a remote terminal although dsh's own stdin is
	 * not a terminal.
	 */
	bool supplies_typed_input;
	struct winsize window_size;
	/* The initial modes of the remote terminal, encoded by terminal_modes_write. */
	uint8_t initial_remote_modes[TERMINAL_MODES_BYTES];
	/* The character that signals the end of input, usually ^D. */
	uint8_t eof_char;
	/* True if both terminals translate LF to CRLF (ONLCR). */
	bool translates_newlines;
	/*
	 * True once the command's modes have been applied to the local terminal. `original_modes` then holds
	 * the modes that the local terminal had before the first change.
	 */
	bool has_changed_modes;
	struct termios original_modes;
	/* The modes that the command set last. Valid if `has_changed_modes` is true. */
	struct termios command_modes;
	/*
	 * True during an outage. The keys for signals then keep their original meaning even in raw mode, because
	 * the command cannot react to them, and the user would have no way out.
	 */
	bool is_disconnected;
};

/*
 * How often to check whether this process is still in the background. Polling is needed because a running
 * process gets no signal when `fg` moves it to the foreground.
 */
enum { FOREGROUND_POLL_MS = 250 };

/*
 * Returns whether this process is in a background process group of the terminal open as `descriptor`. A
 * background process must not use the terminal. The result is always false if the shell does not use job
 * control.
 */
bool is_in_background(int descriptor);
/*
 * Determines the initial modes and size of the remote terminal. If the local terminal has hung up, clears
 * `stdio->terminals` so that the command gets no terminal, unless `terminal_option` is TERMINAL_ALWAYS (-t).
 */
void terminal_init(struct terminal *terminal, struct stdio_setup *stdio, enum terminal_mode terminal_option);
/*
 * Applies to the local terminal the encoded `modes` that the remote command has set. If dsh is in the
 * background, the kernel stops it with SIGTTOU, just as it would stop a local command.
 */
void terminal_apply_modes(struct terminal *terminal, const uint8_t *modes);
/* Returns whether the command currently uses its own input modes, as an editor or a shell prompt does. */
bool terminal_has_command_modes(const struct terminal *terminal);
/* Records that an outage has begun or ended, and adjusts the local terminal. Typed input stays queued. */
void terminal_set_disconnected(struct terminal *terminal, bool is_disconnected);
/* Stops dsh with SIGTSTP, and gives the local terminal its original modes until dsh is continued. */
void terminal_suspend(struct terminal *terminal);
/* Restores the local terminal's original modes, in case the command exited without restoring them. */
void terminal_restore(struct terminal *terminal);
/* Discards unread keystrokes for an interactive command, so that the local shell does not execute them. */
void terminal_discard_input(const struct terminal *terminal);

#endif
