/*
 * The messages between runner and supervisor, over a socket pair that keeps them whole. The socket
 * is also the lease: if the runner's end closes without LEASE_RELEASE, all processes below the
 * supervisor are killed.
 */
#ifndef DSH_LEASE_H
#define DSH_LEASE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "frame.h"

/* The longest START that can be handed over. */
enum { HANDED_BYTES_MAX = 65536 };

enum lease_word {
	/* From the supervisor. STARTED: value is the command's pid. */
	LEASE_STARTED = 1,
	/* The command could not be started: value is a failure_reason, text says more. */
	LEASE_FAILED,
	/* The command was stopped: value is the signal. */
	LEASE_STOPPED,
	/* The command has ended, by itself or by ABANDON: value is what wait(2) says, and cpu_ms counts. */
	LEASE_ENDED,
	/* The command has reached its time limit, and all its processes have ended. */
	LEASE_TIMED_OUT,
	/* text has reports of files that the command has changed. Comes before ENDED or TIMED_OUT. */
	LEASE_CHANGED,
	/* text is a message for the user. */
	LEASE_NOTICE,
	/* The command has left processes running, which may use its view. Comes before ENDED. */
	LEASE_BACKGROUND,

	/*
	 * From the runner. SIGNAL: value is the signal, target a process group, or 0 for the
	 * command's own.
	 */
	LEASE_SIGNAL,
	/* End the command and all processes below it, with time to clean up; then exit. */
	LEASE_ABANDON,
	/* The job is over. Daemons that the command has started go on. */
	LEASE_RELEASE,
	/* The next command, only for a supervisor that is free: lease_hand_over. */
	LEASE_START,
};

struct lease_message {
	int32_t word;
	int32_t value;
	int32_t target;
	/* The CPU time of the command and of the children that it has waited for. */
	uint32_t cpu_ms;
	/* With ENDED: the command has left nothing behind, and the supervisor can take another one. */
	uint32_t is_free;
	uint32_t text_length;
	char text[MESSAGE_BYTES_MAX];
};

enum lease_state {
	LEASE_MESSAGE,
	LEASE_SILENT,
	LEASE_GONE,
};

/* Opens both ends, with close-on-exec. The first is the runner's and never blocks. */
bool lease_open(int ends[2]);
/* Returns false if the other end is gone, or, at the runner's end, if the socket is full. */
bool lease_send(int lease, const struct lease_message *message);
/* Receives one message, without waiting for it. */
enum lease_state lease_receive(int lease, struct lease_message *message);
/* Looks at the next message and leaves it there. False: it ends the job, or the lease is lost. */
bool lease_holds(int lease);

/*
 * Hands a command to a free supervisor: its START, and the ends of its streams, of which those that are -1 are left
 * out. False: the supervisor is gone.
 */
bool lease_hand_over(int lease, const uint8_t *start, size_t length, const int streams[STREAM_COUNT]);
/*
 * Waits for that. Returns the length of the START in `start`, or 0 if no command will come. The streams come in the
 * same order, followed by -1.
 */
size_t lease_take_over(int lease, uint8_t start[HANDED_BYTES_MAX], int streams[STREAM_COUNT]);

#endif
