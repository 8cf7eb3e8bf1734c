/* Reads, applies and restores the modes of the local terminal. */
#include "terminal.h"

#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "frame.h"
#include "process/signals.h"

/* The modes of a new pseudoterminal on Linux. */
static const struct termios default_modes = {
	.c_iflag = ICRNL | IXON,
	.c_oflag = OPOST | ONLCR,
	.c_cflag = B38400 | CS8 | CREAD,
	.c_lflag = ISIG | ICANON | ECHO | ECHOE | ECHOK | ECHOCTL | ECHOKE | IEXTEN,
	.c_cc = {[VINTR] = 3,
                 [VQUIT] = 28,
                 [VERASE] = 127,
                 [VKILL] = 21,
                 [VEOF] = 4,
                 [VMIN] = 1,
                 [VSTART] = 17,
                 [VSTOP] = 19,
                 [VSUSP] = 26,
                 [VREPRINT] = 18,
                 [VDISCARD] = 15,
                 [VWERASE] = 23,
                 [VLNEXT] = 22},
};

bool is_in_background(int descriptor)
{
	pid_t foreground = tcgetpgrp(descriptor);
	return foreground > 0 && foreground != getpgrp();
}

static bool translates_newlines(const struct termios *modes)
{
	return (modes->c_oflag & OPOST) != 0 && (modes->c_oflag & ONLCR) != 0;
}

void terminal_init(struct terminal *terminal, struct stdio_setup *stdio, enum terminal_mode terminal_option)
{
	struct termios modes;
	int local_terminal = stdio->local_terminal;
	*terminal = (struct terminal){.descriptor = -1, .eof_char = default_modes.c_cc[VEOF]};
	if (stdio->terminals == 0 || local_terminal < 0)
		return;
	if (tcgetattr(local_terminal, &modes) < 0 ||
	    ioctl(local_terminal, TIOCGWINSZ, &terminal->window_size) < 0) {
		if (terminal_option != TERMINAL_ALWAYS)
			stdio->terminals = 0;
		return;
	}
	terminal->descriptor = local_terminal;
	terminal->supplies_typed_input =
		!descriptor_mask_has(stdio->terminals, STDIN_FILENO) || isatty(STDIN_FILENO);
	/*
	 * While dsh runs in the background, the terminal has the modes of the shell's line editor, so use the
	 * default modes instead.
	 */
	if (is_in_background(local_terminal))
		modes = default_modes;
	if (modes.c_cc[VEOF] != 0)
		terminal->eof_char = modes.c_cc[VEOF];
	terminal->translates_newlines = translates_newlines(&modes);
	/* With EXTPROC, the remote terminal leaves line editing and echo to the local one. */
	modes.c_lflag &= ~(tcflag_t)EXTPROC;
	if (terminal->supplies_typed_input)
		modes.c_lflag |= EXTPROC;
	terminal_modes_write(&modes, terminal->initial_remote_modes);
}

static void set_command_modes(const struct terminal *terminal)
{
	const struct termios *original = &terminal->original_modes;
	struct termios modes = terminal->command_modes;
	if (terminal->is_disconnected) {
		/* Without NOFLSH, a signal discards the keystrokes that were meant for the command. */
		modes.c_lflag = (modes.c_lflag | (original->c_lflag & ISIG)) & ~(tcflag_t)NOFLSH;
		modes.c_cc[VINTR] = original->c_cc[VINTR];
		modes.c_cc[VQUIT] = original->c_cc[VQUIT];
		modes.c_cc[VSUSP] = original->c_cc[VSUSP];
	}
	tcsetattr(terminal->descriptor, TCSANOW, &modes);
}

void terminal_apply_modes(struct terminal *terminal, const uint8_t *bytes)
{
	struct termios modes;
	if (terminal->descriptor < 0 || tcgetattr(terminal->descriptor, &modes) < 0)
		return;
	if (!terminal->has_changed_modes)
		terminal->original_modes = modes;
	terminal->has_changed_modes = true;
	/*
	 * Preserve EXTPROC for a nested dsh. The local terminal may be the pseudoterminal of an outer dsh,
	 * which sets EXTPROC so that its own client does the line editing.
	 */
	tcflag_t extproc = modes.c_lflag & EXTPROC;
	terminal_modes_read(bytes, &modes);
	modes.c_lflag = (modes.c_lflag & ~(tcflag_t)EXTPROC) | extproc;
	terminal->translates_newlines = translates_newlines(&modes);
	terminal->command_modes = modes;
	set_command_modes(terminal);
}

bool terminal_has_command_modes(const struct terminal *terminal)
{
	const struct termios *original = &terminal->original_modes, *current = &terminal->command_modes;
	return terminal->has_changed_modes && (current->c_lflag != original->c_lflag ||
	                                       memcmp(current->c_cc, original->c_cc, VEOL2 + 1) != 0);
}

void terminal_set_disconnected(struct terminal *terminal, bool is_disconnected)
{
	terminal->is_disconnected = is_disconnected;
	if (terminal_has_command_modes(terminal) && !is_in_background(terminal->descriptor))
		set_command_modes(terminal);
}

void terminal_suspend(struct terminal *terminal)
{
	bool has_command_modes = terminal_has_command_modes(terminal);
	if (has_command_modes)
		terminal_restore(terminal);
	stop_by_signal(SIGTSTP, false);
	if (has_command_modes)
		set_command_modes(terminal);
}

void terminal_restore(struct terminal *terminal)
{
	/*
	 * While dsh runs in the background, the shell controls the terminal's modes, so leave them unchanged.
	 */
	if (terminal->has_changed_modes && !is_in_background(terminal->descriptor))
		tcsetattr(terminal->descriptor, TCSANOW, &terminal->original_modes);
}

void terminal_discard_input(const struct terminal *terminal)
{
	if (terminal_has_command_modes(terminal) && !is_in_background(terminal->descriptor))
		tcflush(terminal->descriptor, TCIFLUSH);
}
