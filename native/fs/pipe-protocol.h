/*
 * The protocol for named pipes (decision 54). Each kernel has its own pipe behind a FIFO. While remote processes
 * have theirs open, a "relay" stands in for them at the caller's pipe. Once it finds a "peer" there, which is a process
 * at the opposite end, it also opens the node's pipe, and moves data in that one direction.
 *
 * The node sends a struct pipe_message as the body of OPCODE_PIPE, and the file server as that of MESSAGE_PIPE.
 *
 * Data consists of "records": a 16-bit length, and up to PIPE_BUF bytes. A record is one buffer of the source pipe
 * and one write to the destination, so a write that POSIX makes atomic stays atomic.
 */
#ifndef DSH_PIPE_PROTOCOL_H
#define DSH_PIPE_PROTOCOL_H

#include <stdbool.h>
#include <stdint.h>

#include "buffer.h"

/* The message types, with the meaning of `value`. */
enum pipe_message_type {
	/* From the node. The kernel has gained a lookup count for the FIFO. This message belongs to no relay. */
	PIPE_REFERENCE,
	/* A process is about to open the pipe with this `enum pipe_usage`. The first such message creates the relay. */
	PIPE_OPEN,
	/* The `enum pipe_usage` of all remote processes has changed. */
	PIPE_USAGE,
	/* Remote processes still read the pipe after PIPE_NO_WRITER. */
	PIPE_RESUME,
	/*
	 * The relay's last message. It carries the records that were left in the node's pipe. The value is 1 if the next
	 * relay will read what this one has sent.
	 */
	PIPE_CLOSE,
	/* From either end: records, and the number of their bytes that the receiver has written to its pipe. */
	PIPE_DATA,
	PIPE_ACK,
	/* From the file server. The result of PIPE_OPEN: 0 or an errno value. */
	PIPE_OPENED,
	/* A peer has come or gone. The value of PIPE_NO_READER is 1 if the peer has left data unread. */
	PIPE_WRITER,
	PIPE_NO_WRITER,
	PIPE_READER,
	PIPE_NO_READER,
	/* The relay's commands are fenced, so the node must close it. */
	PIPE_FENCED,
	/* The response to PIPE_CLOSE, once all data is in the caller's pipe or has no reader. */
	PIPE_CLOSED,
};

/* How a pipe is used, as a mask. */
enum pipe_usage {
	PIPE_READS = 1 << 0,
	PIPE_WRITES = 1 << 1,
	PIPE_BOTH_ENDS = PIPE_READS | PIPE_WRITES,
	/* The open does not wait for the opposite end. */
	PIPE_NONBLOCKING = 1 << 2,
	/* The node's pipe holds data that a remote process has written. */
	PIPE_HAS_OWN_DATA = 1 << 3,
};

/* The start of each message. */
struct pipe_message {
	/* The node numbers the relays in ascending order. */
	uint64_t relay;
	uint32_t type;
	uint32_t value;
	/* In PIPE_OPEN and PIPE_OPENED: the command, possibly with DAEMON_BIT, and the thread that opens the pipe. */
	uint32_t command;
	uint32_t thread;
};

enum {
	/* The limit on unacknowledged data. The last record may exceed it. */
	PIPE_WINDOW_MAX = 512 * 1024,
	/* The largest capacity that an ordinary user can give a pipe, by default. */
	PIPE_CAPACITY_MAX = 1024 * 1024,
	/* poll(2) does not report opens, so both ends also check at intervals, which double up to this limit. */
	PIPE_CHECK_MS_MAX = 32,
};

/* The flow control of a sender, in bytes of records. */
struct pipe_window {
	uint64_t sent;
	uint64_t acknowledged;
};

/* Returns how many bytes may be sent now. The window grows with the transfer, so a short read takes little. */
size_t get_pipe_credit(const struct pipe_window *window);
/* Returns when to check a relay without a peer again. Checks open the pipe, so many such relays must take turns. */
int64_t schedule_pipe_check(size_t idle_count);
/* Creates the pipe that read_records needs. Only one thread may use it. Returns false and sets errno on failure. */
bool init_records(void);
/* Appends records from a pipe until it is empty, or `limit` bytes have been added. Returns false at end of file. */
bool read_records(int descriptor, struct buffer *records, size_t limit);
/* Writes and removes as many records as the pipe takes. Returns the number of bytes that the pipe has gained. */
size_t write_records(int descriptor, struct buffer *records);
/* Returns true if the bytes are a sequence of whole records. */
bool are_valid_records(const uint8_t *bytes, size_t length);
/* Returns the number of unread bytes in a pipe. */
size_t count_unread_bytes(int descriptor);
/* Returns true if poll(2) reports one of these events. POLLHUP means no writer, and POLLERR no reader. */
bool has_pipe_event(int descriptor, short events);

#endif
