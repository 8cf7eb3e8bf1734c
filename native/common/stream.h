/*
 * The endpoints of a command's streams in the runner and the client. A source reads a descriptor and sends DATA
 * frames. A sink writes the payload of DATA frames to a descriptor.
 *
 * Flow control is based on credit, the number of bytes that a source may still send. A sink sends CREDIT frames
 * for the bytes that it has written. Neither end buffers more than STREAM_WINDOW_BYTES, unless it is told to
 * spool.
 */
#ifndef DSH_STREAM_H
#define DSH_STREAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "buffer.h"
#include "link.h"
#include "spool.h"
#include "write-barrier.h"

/* How to access a descriptor without blocking. */
enum descriptor_kind {
	/* A non-blocking descriptor, or a regular file, which is always ready. */
	DESCRIPTOR_PLAIN,
	/*
	 * A socket that is shared with other processes, which expect it to block. Each call passes MSG_DONTWAIT
	 * instead of setting O_NONBLOCK.
	 */
	DESCRIPTOR_SOCKET,
	/*
	 * Any other shared, blocking descriptor. When it is writable, it accepts PIPE_BUF bytes without
	 * blocking.
	 */
	DESCRIPTOR_BLOCKING,
};

/* The sending end of a stream. */
struct source {
	/* The descriptor to read, or -1 once the source is closed. */
	int descriptor;
	enum descriptor_kind kind;
	uint32_t job;
	uint8_t stream;
	/*
	 * True for a command's stdout or stderr. These streams need no EOF frame, because the command's exit
	 * implies that they have ended.
	 */
	bool is_output;
	/*
	 * True for a regular file whose offset other processes share. The source reads it at `file_offset`, and
	 * neither moves the shared offset nor closes the descriptor.
	 */
	bool is_shared_file;
	off_t file_offset;
	bool is_terminal;
	/* True for a terminal in packet mode (TIOCPKT), which reports changes of its modes. */
	bool is_packet_mode;
	/* True if the terminal has reported a change of its modes. */
	bool has_new_modes;
	/* The character that ends the input (usually ^D) if the receiving end is a terminal, and otherwise 0. */
	uint8_t eof_char;
	/* True if the last byte sent was not a newline. */
	bool is_mid_line;
	/* The flow control credit: how many more bytes the peer accepts. */
	uint64_t credit_bytes;
	uint64_t sent_bytes;
	struct write_barrier write_barrier;
	/* The errno of a failed read, or 0. */
	int error;
	/*
	 * True after source_limit_to_buffered: the command has exited, and at most `remaining_bytes` are still
	 * to be sent.
	 */
	bool is_reading_final_bytes;
	size_t remaining_bytes;
	/* What source_spool has read. It is sent before the descriptor is read again. */
	struct spool spool;
	/* True if source_spool has reached the end of the stream. */
	bool has_spooled_all;
	/* True if the source has closed because its spool could not be read. */
	bool has_lost_spool;
};

/* The receiving end of a stream. */
struct sink {
	/* The descriptor to write, or -1 once the sink is closed. A terminal stays open until the job exits. */
	int descriptor;
	enum descriptor_kind kind;
	uint32_t job;
	uint8_t stream;
	bool is_terminal;
	/* True if the sink sends neither CREDIT nor BROKEN, because its owner reports to the peer. */
	bool is_silent;
	/* True once an EOF frame has arrived. */
	bool has_eof;
	/* True once the sink has sent BROKEN, which tells the peer that the stream has no reader. */
	bool is_broken;
	/* The errno of a failed write, or 0. */
	int error;
	/* The number of bytes written so far. */
	uint64_t written_bytes;
	/* Data that was received but not written yet. */
	struct buffer pending;
};

/* Initializes a source with STREAM_WINDOW_BYTES of credit. The source takes ownership of `descriptor`. */
void source_init(struct source *source, int descriptor, uint32_t job, uint8_t stream);
/* Returns whether the source is open and has credit, so that its descriptor should be polled. */
bool source_should_poll(const struct source *source);
/* Adds the descriptor to `list` if source_should_poll is true. Returns its index in the list, or -1. */
int source_watch(const struct source *source, struct watch_list *list);
/* Returns whether to call source_read after poll(2). `index` is the result of source_watch. */
bool source_is_ready(const struct source *source, const struct watch_list *list, int index);
/* Reads once and sends at most one frame. At the end of an input stream, sends EOF or the EOF character. */
void source_read(struct source *source, struct link *link);
/* Returns whether a process may still write to the source, and could be blocked by it. */
bool source_has_writer(const struct source *source);
/* Reads once into the spool, so that the writer need not wait for the peer. Call spool_make_room first. */
void source_spool(struct source *source);
/* Returns an upper bound on the data that the spool and the kernel hold for the source. It is exact for a pipe. */
size_t source_count_buffered(const struct source *source);
/*
 * Makes the source send only the data that is already buffered, and then close. Call it when the
 * command has exited.
 */
void source_limit_to_buffered(struct source *source);
/* Closes the descriptor without notifying the peer. */
void source_close(struct source *source);

/* Initializes an empty sink, which takes ownership of `descriptor`. */
void sink_init(struct sink *sink, int descriptor, uint32_t job, uint8_t stream);
/* Adds the descriptor to `list` if data is pending. Returns its index in the list, or -1. */
int sink_watch(const struct sink *sink, struct watch_list *list);
/*
 * Writes the payload of a DATA frame, and buffers the part that would block. Returns false if the peer has sent
 * more than its credit allows.
 */
bool sink_handle_data(struct sink *sink, struct link *link, const uint8_t *bytes, size_t length);
/* Handles an EOF frame: the sink closes once its pending data is written. A terminal ignores EOF. */
void sink_handle_eof(struct sink *sink);
/* Writes pending data and sends CREDIT for it. After a write error, closes the sink and sends BROKEN. */
void sink_write(struct sink *sink, struct link *link);
/* Closes the sink and sends BROKEN, as after a write that has failed with the errno `error`. */
void sink_mark_broken(struct sink *sink, struct link *link, int error);
/* Closes the descriptor and discards pending data. */
void sink_close(struct sink *sink);

#endif
