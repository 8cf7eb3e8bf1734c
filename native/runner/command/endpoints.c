/* Creates the pipes and the pseudoterminal for a command's standard streams. */
#include "endpoints.h"

#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "descriptors.h"

static bool open_pipe(struct endpoints *ends, int descriptor)
{
	int runner_end = descriptor == STDIN_FILENO ? 1 : 0;
	int pipe_ends[2];
	if (pipe2(pipe_ends, O_CLOEXEC) < 0)
		return false;
	/* The command's end of the pipe is unaffected, and still blocks. */
	set_nonblocking(pipe_ends[runner_end]);
	ends->command[descriptor] = pipe_ends[1 - runner_end];
	if (descriptor == STDIN_FILENO)
		ends->input = pipe_ends[runner_end];
	else
		ends->outputs[descriptor] = pipe_ends[runner_end];
	return true;
}

static void apply_modes(int slave, const uint8_t *modes)
{
	struct termios termios;
	if (tcgetattr(slave, &termios) < 0)
		return;
	terminal_modes_read(modes, &termios);
	tcsetattr(slave, TCSANOW, &termios);
}

int terminal_open_slave(int terminal)
{
	const char *name = ptsname(terminal);
	return name == NULL ? -1 : open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
}

/* Opens a pseudoterminal as `terminal` and `slave`. Returns false and sets errno on failure. */
static bool open_pty(struct endpoints *ends, const struct command *command)
{
	int master = ends->terminal = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC | O_NONBLOCK);
	if (master < 0 || grantpt(master) < 0 || unlockpt(master) < 0 ||
	    (ends->slave = terminal_open_slave(master)) < 0)
		return false;
	if (command->has_modes)
		apply_modes(ends->slave, command->modes.bytes);
	const struct window_size *size = &command->window;
	if (command->has_window)
		ioctl(master, TIOCSWINSZ,
		      &(struct winsize){size->rows, size->columns, size->width_pixels, size->height_pixels});
	if (client_does_line_editing(command))
		ioctl(master, TIOCPKT, &(int){1});
	return true;
}

bool client_does_line_editing(const struct command *command)
{
	struct termios modes = {0};
	if (command->has_modes)
		terminal_modes_read(command->modes.bytes, &modes);
	return (modes.c_lflag & EXTPROC) != 0;
}

/* Returns the number of the stream that carries the terminal's output; see `outputs` in struct endpoints. */
static int terminal_output_stream(int terminals)
{
	for (int stream = STDOUT_FILENO; stream <= STDERR_FILENO; stream += 1)
		if (terminals & (1 << stream))
			return stream;
	return STDIN_FILENO;
}

static bool open_terminal(struct endpoints *ends, const struct command *command)
{
	int stream = terminal_output_stream(command->terminals);
	if (!open_pty(ends, command))
		return false;
	ends->outputs[stream] = duplicate_above_stderr(ends->terminal);
	if (ends->outputs[stream] < 0)
		return false;
	if (command->terminals & (1 << STDIN_FILENO)) {
		ends->input = duplicate_above_stderr(ends->terminal);
		return ends->input >= 0;
	}
	return true;
}

bool endpoints_open(struct endpoints *ends, const struct command *command)
{
	*ends = (struct endpoints){
		.input = -1,
		.outputs = {-1, -1, -1},
		.terminal = -1,
		.slave = -1,
	};
	memset(ends->command, -1, sizeof ends->command);
	if (command->terminals != 0 && !open_terminal(ends, command))
		return false;
	for (int descriptor = 0; descriptor < STREAM_COUNT; descriptor += 1) {
		int bit = 1 << descriptor;
		if ((command->closed | command->null_devices) & bit)
			continue;
		if (command->terminals & bit)
			ends->command[descriptor] = ends->slave;
		else if (descriptor == STDIN_FILENO && command->has_unreadable_input) {
			if ((ends->command[descriptor] = open_unreadable_input()) < 0)
				return false;
		} else if (descriptor == STDERR_FILENO && command->has_merged_output)
			ends->command[descriptor] = duplicate_above_stderr(ends->command[STDOUT_FILENO]);
		else if (!open_pipe(ends, descriptor))
			return false;
	}
	if (command->has_input_ended)
		close_descriptor(&ends->input);
	return true;
}

void endpoints_close_command_side(struct endpoints *ends)
{
	for (int descriptor = 0; descriptor < COMMAND_ENDS_MAX; descriptor += 1) {
		if (ends->command[descriptor] == ends->slave)
			ends->command[descriptor] = -1;
		close_descriptor(&ends->command[descriptor]);
	}
	close_descriptor(&ends->slave);
}

void release_caller_descriptors(const struct command *command)
{
	if (!command->is_local)
		return;
	for (size_t i = 0; i < command->inherited_count; i += 1)
		if (command->inherited[i].kind == INHERITED_PLACEHOLDER)
			close((int)command->inherited[i].number);
	release_standard_descriptors(1 << STDIN_FILENO | 1 << STDOUT_FILENO);
}

void terminal_resize(int terminal, uint16_t rows, uint16_t columns)
{
	/*
	 * The RESIZE frame carries no size in pixels. The previous pixel size would now be wrong, so use 0,
	 * which means unknown.
	 */
	struct winsize window = {.ws_row = rows, .ws_col = columns};
	ioctl(terminal, TIOCSWINSZ, &window);
}

pid_t signal_target_group(int terminal, int signal)
{
	bool is_keyboard_signal = signal == SIGINT || signal == SIGQUIT || signal == SIGTSTP;
	return terminal >= 0 && (is_keyboard_signal || signal == SIGWINCH) ? tcgetpgrp(terminal) : 0;
}
