/*
 * What the two programs of travelling files tell each other: `dsh-files serve` on the caller's machine,
 * and `dsh-files mount` on the node. The node's kernel sends requests in the form of <linux/fuse.h>, and
 * gets answers and notifications in that form. A message is its header, its body, and zeros up to a
 * multiple of 8 bytes. All numbers are little endian, as on x86-64 and ARM64.
 */
#ifndef DSH_WIRE_H
#define DSH_WIRE_H

#include <linux/fuse.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "buffer.h"

enum message_type {
	/* The first message of the node: struct greeting. */
	MESSAGE_GREETING = 1,
	/* From the node's kernel. An ordinary WRITE gets no answer: the FLUSH that follows reports errors. */
	MESSAGE_REQUEST,
	MESSAGE_ANSWER,
	/* Tells the node's kernel what to forget. */
	MESSAGE_INVALIDATE,
	/*
	 * The number of an order, and what the node is to show, such as `node /data` (serve/serve.c). When its kernel
	 * has taken all notifications until now, struct result comes back. With an empty text, nothing else happens.
	 * `prune` evicts all names that no process uses. `unused` fails with EBUSY while a process uses the view.
	 */
	MESSAGE_SHOW,
	/* With number 0, it comes once and unasked: the view of the files is ready. */
	MESSAGE_SHOWN,
	/* Nothing new: the other end is alive. */
	MESSAGE_BEAT,
	/*
	 * An answer that may tell a command to read what has changed, such as that it has a lock, or that a file is
	 * there. It may not overtake notifications about contents.
	 */
	MESSAGE_ANSWER_IN_ORDER,
	/*
	 * FUSE_NOTIFY_STORE with the whole content of a file that no program there has opened yet. It has the number of
	 * the LOOKUP whose answer follows.
	 */
	MESSAGE_PREFETCHED,
	/* The nodeid of a file whose content was prefetched, and which is open now. */
	MESSAGE_OPENED,
	/* The nodeid of a file that has no name any more. */
	MESSAGE_REPLACED,
	/* What the node's kernel will ask next, since a request has changed it: struct known_attributes. */
	MESSAGE_ATTRIBUTES,
	/*
	 * MESSAGE_ANSWER to a READ, or MESSAGE_PREFETCHED to a LOOKUP, without the content: the node has it, for it has
	 * sent the hash behind the request.
	 */
	MESSAGE_SAME,
	/* The nodeid of a directory, and the name that the node has just removed there. Its kernel may ask for it. */
	MESSAGE_REMOVED,
	/* The whole content of a file that the node knows: struct known_content, and the bytes. */
	MESSAGE_CONTENT,
	/* The same with the hash instead of the bytes, since the node has probably kept them. */
	MESSAGE_CONTENT_HASH,
	/* The answer that follows is the end of a list. The kernel will ask for more: struct list_end. */
	MESSAGE_LIST_END,
};

struct message {
	uint32_t length;
	uint32_t type;
};

struct greeting {
	uint32_t version;
	/* Commands join its view. */
	uint32_t process;
	/* 1: the node's kernel knows all users of the caller's machine; 0: only the caller. */
	uint32_t knows_everybody;
};

struct result {
	uint32_t number;
	/* Of errno, or 0. */
	uint32_t error;
};

struct known_attributes {
	uint64_t nodeid;
	/* How many requests had come until then. The node may have written the file since. */
	uint64_t request_count;
	/* They count for no time if nobody would report a change of them. */
	struct fuse_attr_out attributes;
};

struct list_end {
	uint64_t directory;
	uint64_t offset;
	/* The number of the request whose answer follows. */
	uint64_t request;
};

struct known_content {
	uint64_t nodeid;
	/* As above. */
	uint64_t request_count;
};

enum {
	FILES_VERSION = 4,
	/* What one read(2) or write(2) moves. The kernel allows no more. */
	DATA_BYTES_MAX = 1024 * 1024,
	MESSAGE_BYTES_LIMIT = DATA_BYTES_MAX + 8192,
	/* Files up to this size are prefetched. */
	SMALL_BYTES_MAX = 256 * 1024,
	BEAT_MS = 1000,
	/* The node gives up the caller's machine after this silence. */
	SILENCE_MS = 10000,
	/* The kernel keeps what it is told until it is told to forget it. */
	FOREVER_SECONDS = 1000000000,
};

/*
 * The handle of an open file is the number of the request that has opened it, with this bit if that request
 * has made the file.
 */
#define MADE_HANDLE (UINT64_C(1) << 63)

/* The number of a MESSAGE_SHOW whose result nobody waits for. */
#define UNANSWERED_ORDER UINT32_MAX

/* Marks the numbers of requests that come from the mount of system directories. */
#define OF_SYSTEM (UINT64_C(1) << 62)

/* Start-up files of a login shell may print something before it. */
#define FILES_PREAMBLE "\0dsh-files-1\n"

/* A pair of descriptors that never block. */
struct wire {
	int input;
	int output;
	struct buffer received;
	struct buffer queued;
};

/* Returns false if the message breaks the protocol. */
typedef bool message_handler(void *receiver, const struct message *message, const void *body);

/* Queues a message of two parts, of which either may be empty. */
void wire_send(struct wire *wire, enum message_type type, const void *head, size_t head_length,
               const void *rest, size_t rest_length);
/* So much is queued that nothing may be read that adds to it. */
bool wire_is_choked(const struct wire *wire);
/* Writes what is queued, as far as possible. False: the other end is gone. */
bool wire_flush(struct wire *wire);
/* Reads what has come. False: the other end is gone. */
bool wire_fill(struct wire *wire);
/* Handles all messages that are complete. False: one of them breaks the protocol. */
bool wire_handle(struct wire *wire, message_handler *handle, void *receiver);

#endif
