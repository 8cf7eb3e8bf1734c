/*
 * The supervisor socket, which connects the runner to one supervisor, and the messages that they exchange on
 * it. It is a SOCK_SEQPACKET socket pair, so message boundaries are preserved.
 *
 * The socket also ties the job's lifetime to the runner's: if the runner's end closes without MESSAGE_RELEASE,
 * the supervisor kills all of the job's processes.
 */
#ifndef DSH_SUPERVISOR_SOCKET_H
#define DSH_SUPERVISOR_SOCKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "command.h"
#include "frame.h"
#include "usage.h"

/* The largest START payload that can be sent to an idle supervisor. */
enum { MESSAGE_START_BYTES_MAX = 65536 };

/* The `target` of a signal that is not for a process group. */
enum { COMMAND_ONLY = -2 };

/* The message types: first those from the supervisor, then those from the runner. */
enum supervisor_message_type {
	/* The command has started. `value` is its PID. */
	MESSAGE_STARTED = 1,
	/* The command could not be started. `value` is a failure_reason, and `text` is the message with its NUL. */
	MESSAGE_FAILED,
	/* The command has been stopped, for example by ^Z. `value` is the signal. */
	MESSAGE_STOPPED,
	/* The command has exited, on its own or after MESSAGE_TERMINATE. `value` is its wait(2) status. */
	MESSAGE_EXITED,
	/* The command has reached its time limit, and all of its processes have exited. */
	MESSAGE_TIMED_OUT,
	/*
	 * A frame that the runner only passes on. `value` is its type, and `text` is its payload. It must precede
	 * EXITED or TIMED_OUT.
	 */
	MESSAGE_FRAME,
	/* The command reads the caller's regular file through its pipe (input-file.h). Follows STARTED. */
	MESSAGE_INPUT_PIPED,
	/* A report of a detached job's `usage` so far. */
	MESSAGE_USAGE,
	/* The command has left processes running (leftovers.h), so the supervisor needs MESSAGE_OUTPUT_CLOSED. */
	MESSAGE_WAITING,

	/*
	 * A request to send the signal `value` to the process group `target`, to the command's own group if
	 * that is 0, or to the COMMAND_ONLY. With CANCEL_SIGNAL, ALL_GROUPS means that a shutdown may have
	 * signaled the processes already.
	 */
	MESSAGE_SIGNAL,
	/*
	 * The client has abandoned the job, or its lease has expired. The supervisor runs the termination sequence with a
	 * grace period of `value` milliseconds, and then exits.
	 */
	MESSAGE_TERMINATE,
	/* The runner relays neither stdout nor stderr any longer. It responds to MESSAGE_WAITING. */
	MESSAGE_OUTPUT_CLOSED,
	/* The job has finished. The supervisor exits, and the remaining processes keep running. */
	MESSAGE_RELEASE,
	/* The next command for an idle supervisor; see supervisor_socket_send_command. */
	MESSAGE_START,
};

/* One message. Only the first `text_length` bytes of `text` are transmitted. */
struct supervisor_message {
	int32_t type;
	int32_t value;
	int32_t target;
	/*
	 * True with MESSAGE_EXITED if the command has left no process or state behind, so the supervisor can
	 * run another command.
	 */
	uint32_t is_reusable;
	/* The usage of the command and of its orphans that have exited. */
	struct usage usage;
	uint32_t text_length;
	char text[MESSAGE_BYTES_MAX];
};

/*
 * The result of supervisor_socket_receive: a message has arrived, no message is pending, or the peer has closed
 * the socket.
 */
enum receive_result {
	RECEIVED_MESSAGE,
	RECEIVED_NOTHING,
	RECEIVED_EOF,
};

/* Sends a message. Returns false if the peer has exited or, at the runner's end, if the socket is full. */
bool supervisor_socket_send(int socket, const struct supervisor_message *message);
/* Receives one message without blocking. */
enum receive_result supervisor_socket_receive(int socket, struct supervisor_message *message);
/*
 * Returns true if the command may still be started. Peeks at the next message, and returns false if that
 * message terminates the job or if the runner has closed the socket.
 */
bool may_start_command(int socket);

/*
 * Sends a command to an idle supervisor: the payload of the START frame, and the descriptors in `streams` that
 * are not -1. Returns false if the supervisor has exited.
 */
bool supervisor_socket_send_command(int socket, const uint8_t *start_payload, size_t length,
                                    const int streams[COMMAND_ENDS_MAX]);
/*
 * Waits for a command from supervisor_socket_send_command. Returns the length of `start_payload`, or 0 if no
 * command will arrive. `streams` receives the descriptors in order, padded with -1.
 */
size_t supervisor_socket_receive_command(int socket, uint8_t start_payload[MESSAGE_START_BYTES_MAX],
                                         int streams[COMMAND_ENDS_MAX]);

#endif
