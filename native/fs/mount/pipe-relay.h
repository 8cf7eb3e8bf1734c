/*
 * The node's end of the relays for named pipes (pipe-protocol.h). One thread runs them all. Opening a FIFO causes
 * FUSE requests, so that cannot be the main thread, and it has a private descriptor table (watchdog.c).
 */
#ifndef DSH_PIPE_RELAY_H
#define DSH_PIPE_RELAY_H

#include "../pipe-protocol.h"
#include "mount.h"

/* A call of open(2) by another process. */
struct open_call {
	pid_t thread;
	/* A mask of `enum pipe_usage`. */
	uint32_t usage;
	/* The content of /proc/TID/syscall, and the thread's user time in clock ticks. */
	char registers[256];
	unsigned long user_ticks;
};

/* A thread that is opening the pipe. It counts as having it open. */
struct opener {
	struct opener *next;
	/* Its lookup is held until the opener is admitted. */
	enum { OPENER_NEW, OPENER_REQUESTED, OPENER_ADMITTED } state;
	int64_t since_ms;
	struct open_call call;
	struct pipe_lookup lookup;
};

/* A command that has opened the pipe. The report of its exit waits for the relay (command-registry.h). */
struct pipe_user {
	struct pipe_user *next;
	struct origin origin;
	bool is_exiting;
};

/* The ends of a FIFO that a command has opened without meeting a peer. It can open them again without a round trip. */
struct pipe_grant {
	uint64_t nodeid;
	uint32_t command;
	uint32_t ends;
};

enum { PIPE_GRANTS_MAX = 61 };

/* The state of the pipe thread. */
struct pipe_thread {
	struct remote_fs *fs;
	struct wire wire;
	/* Oldest first. */
	struct relay *relays;
	uint64_t last_id;
	/* The number of each command's struct pipe_user, in place of a pointer. */
	struct map user_counts;
	/* A direct-mapped cache, indexed by nodeid. */
	struct pipe_grant grants[PIPE_GRANTS_MAX];
};

/* The node's end of a relay. */
struct relay {
	struct relay *next;
	struct pipe_thread *thread;
	uint64_t id;
	/* The command in the header of each request. It never changes, so that the requests stay in order. */
	uint32_t command;
	const struct connection *connection;
	struct fuse_entry_out entry;
	/* An O_PATH descriptor for the FIFO, and its ends. The end that a peer has open is open here too. */
	int fifo;
	int reader;
	int writer;
	struct opener *openers;
	struct pipe_user *users;
	/* Masks of `enum pipe_usage`: that of the completed opens, and the one that the file server knows. */
	uint32_t usage;
	uint32_t reported_usage;
	enum relay_state {
		RELAY_WAITING,
		RELAY_RECEIVING,
		/* The peer has closed its write end, but remote processes have yet to read the rest. */
		RELAY_RECEIVED,
		RELAY_SENDING,
		/* The peer has closed its read end. */
		RELAY_BROKEN,
		/* PIPE_CLOSE has been sent. */
		RELAY_CLOSING,
	} state;
	bool has_received;
	bool has_resumed;
	/* In RELAY_BROKEN: true if the caller's pipe is not empty. */
	bool has_stranded_data;
	/* A process with a non-blocking read end that has never had a writer, or 0. */
	pid_t early_reader;
	/* The result of schedule_pipe_check. */
	int64_t check_ms;
	/* When to send PIPE_RESUME, or 0. */
	int64_t resume_ms;
	/* The records that wait for room in the pipe, and at most how many bytes in the pipe came from the peer. */
	struct buffer received;
	size_t delivered_bytes;
	struct pipe_window window;
};

/* pipe-thread.c */

/* Starts the thread, and returns the main thread's connection to it, or NULL. */
struct wire *start_pipe_thread(struct remote_fs *fs);
/* Sends a message, and frees its records, which may be NULL. */
void send_relay_message(const struct relay *relay, struct pipe_message message, struct buffer *records);
/* Sends PIPE_CLOSE. If processes still use the pipe, a new relay takes over, which may have the other direction. */
void close_relay(struct relay *relay, struct buffer *leftovers);

/* pipe-transfer.c */

/* Finds out which ends are still open, and moves as much data as possible without blocking. */
void run_relay(struct relay *relay);
/* Applies a message about the peer or its data. `length` is that of the records. */
void handle_peer_message(struct relay *relay, const struct pipe_message *message, size_t length);
/* Returns what run_relay is waiting for. */
struct pollfd watch_relay(const struct relay *relay);

/* pipe-openers.c */

/* Adds a thread whose lookup is held. */
void add_opener(struct relay *relay, const struct pipe_lookup *lookup, const struct open_call *call);
/*
 * Returns true if an admitted opener has made this lookup, and has left no trace in the pipe. The kernel repeats a
 * lookup if it had cached another file under the name. That must not look like a close to the peer.
 */
bool is_repeated_lookup(const struct pipe_thread *thread, const struct pipe_lookup *lookup,
                        const struct open_call *call);
/* Returns the cache slot for the grant of a FIFO. It may hold that of another. */
struct pipe_grant *get_grant(const struct relay *relay);
/* Admits the new openers, or asks the file server for them. */
void request_opens(struct relay *relay);
/* Handles PIPE_OPENED. */
void finish_open_request(struct relay *relay, const struct pipe_message *message);
/* Removes the admitted openers whose calls have returned, as that of `returned_thread` has, unless it is 0. */
void remove_finished_openers(struct relay *relay, pid_t returned_thread);
/* Returns the ends that are being opened by admitted openers, and optionally by requested ones. */
uint32_t get_opening_ends(const struct relay *relay, bool includes_requested);
/* Gives the openers and the remaining users of a closing relay to its successor, and opens that. */
void pass_on_openers(struct relay *relay, struct relay *successor);
/* Sets `is_exiting` for the commands that wait for the relay, or are gone. */
void find_exiting_users(struct relay *relay);
/* Removes those users, or all. */
void release_users(struct relay *relay, bool releases_all);

/* open-calls.c */

/* Inspects a thread that waits for a lookup. Returns false unless it is opening the file for reading or writing. */
bool read_open_call(int proc, pid_t thread, struct open_call *call);
/* Returns true if the thread has certainly left the call. */
bool has_call_returned(int proc, const struct open_call *call);
/* Returns a process that has the same file open as `descriptor`, or 0. `candidate` is tried first. */
pid_t find_file_holder(int proc, int descriptor, pid_t candidate);

#endif
