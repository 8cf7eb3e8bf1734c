/* Connects a command's descriptors 0, 1 and 2 to the runner, through pipes or a pseudoterminal. */
#ifndef DSH_ENDPOINTS_H
#define DSH_ENDPOINTS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "command.h"
#include "frame.h"

/* Both ends of a command's standard streams. */
struct endpoints {
	/*
	 * The command's ends, or -1 for a closed stream or /dev/null. All streams that are connected to the
	 * terminal share one descriptor. The ends for inherited descriptors follow.
	 */
	int command[COMMAND_ENDS_MAX];
	/* The runner's end of standard input, or -1. */
	int input;
	/*
	 * The runner's ends of the outputs, indexed by stream. A terminal has only one output. It is stored at
	 * index 1 if standard output is the terminal, at index 2 if standard error is the terminal but standard
	 * output is not, and at index 0 if only standard input is the terminal.
	 */
	int outputs[STREAM_COUNT];
	/* The terminal's master, or -1. `input` and `outputs` hold separate duplicates of it. */
	int terminal;
	/* The terminal's slave, or -1. */
	int slave;
};

/*
 * Opens both ends of each stream with close-on-exec; the runner's ends are non-blocking. On failure, returns
 * false with errno set, and the caller must still close the ends that are not -1.
 */
bool endpoints_open(struct endpoints *ends, const struct command *command);
/*
 * Closes this process's copies of the command's ends. Once the command runs, only the command may hold those
 * ends open, or the runner would never see end of file.
 */
void endpoints_close_command_side(struct endpoints *ends);
/* Closes this process's copies of what a local command has inherited, so that its own close(2) takes effect. */
void release_caller_descriptors(const struct command *command);

/*
 * Opens the slave side of the pseudoterminal whose master is `terminal`. Returns the new descriptor, or -1 with
 * errno set.
 */
int terminal_open_slave(int terminal);
/*
 * Returns true if the client's terminal does the line editing, echoing and ^C handling. The command's
 * pseudoterminal then has the same modes as the client's terminal, but skips that processing (EXTPROC). It also
 * reports mode changes to the runner (TIOCPKT).
 */
bool client_does_line_editing(const struct command *command);
/* Sets the window size. Does nothing if `terminal` is -1. */
void terminal_resize(int terminal, uint16_t rows, uint16_t columns);
/*
 * Returns the process group that should receive `signal`: the foreground group of `terminal` if a terminal can
 * generate the signal (^C, ^\, ^Z or a resize). Otherwise returns 0, which stands for the command's own group.
 */
pid_t signal_target_group(int terminal, int signal);

#endif
