/*
 * The file forwarding protocol, between the file server (`dsh-files serve`) on the local node and the remote
 * filesystem (`dsh-files mount`) on a remote node.
 *
 * Requests, responses and notifications pass through in the format of <linux/fuse.h>. A message consists of a
 * header, a body, and zero padding to a multiple of 8 bytes. All numbers are little-endian, as on x86-64 and
 * ARM64.
 *
 * A "nodeid" is FUSE's ID for an inode. Data is "pushed" if the file server sends it before it is requested.
 *
 * Messages take effect in the order in which they arrive, and a fragmented one arrives with its last fragment.
 * They are sent in order too, except that file data may be deferred (fair-queue.h) and then overtaken:
 *
 * - The remote node defers a WRITE before it acknowledges or counts it, so nothing depends on its place in the
 *   order yet. node/requests/server-link.c lists the requests that must follow it all the same.
 * - The file server defers the response to a READ, and MESSAGE_BLOCK. It sends or discards them before it reports
 *   any change to their file, so the content is as valid on arrival as if it had been read later.
 */
#ifndef DSH_WIRE_H
#define DSH_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>

#include "blocks.h"
#include "buffer.h"
#include "fair-queue.h"
#include "kernel-abi.h"
#include "quantum.h"

/* The message types. Each comment describes the body. The missing numbers are retired. */
enum message_type {
	/* The remote node's first message: struct hello. */
	MESSAGE_HELLO = 1,
	/*
	 * A FUSE request from the remote kernel, or an OPCODE_FETCH. The header's `pid` is replaced by the ID of the
	 * command that made the request, or 0 if there is none, and may have DAEMON_BIT.
	 *
	 * RELEASE gets no response, and neither does a WRITE with WRITE_BEHIND_FLAG. A
	 * write-back from the page cache also says which bytes have changed (block-diff.h).
	 *
	 * A request that changes an inode with HINT_TEMPORARY, or opens it for writing, ends with its _lineage_: the
	 * 32-bit IDs of its process and of that one's ancestors within the command (server/access/pid-names.h).
	 */
	MESSAGE_REQUEST,
	/* A FUSE response. */
	MESSAGE_RESPONSE,
	/* A FUSE notification that invalidates a dentry or an inode in the remote kernel. */
	MESSAGE_INVALIDATE,
	/*
	 * A control command for the remote node: a 32-bit ID and a string. The node responds with
	 * MESSAGE_CONTROL_RESULT once its kernel has processed all earlier notifications. The strings are:
	 *
	 * - `node /data` and the like: the arguments of a `mount` command (server/session/control.c).
	 * - The empty string: only waits for the earlier notifications.
	 * - `prune`: evicts all dentries that no process uses.
	 * - `unused`: fails with EBUSY while a process uses the mount namespace.
	 * - `report-waits COMMAND`: first sends that command's MESSAGE_WAITS.
	 */
	MESSAGE_CONTROL,
	/*
	 * The result of a control command: struct control_result. The result with ID 0 is sent once, unsolicited,
	 * when the mount namespace is ready.
	 */
	MESSAGE_CONTROL_RESULT,
	/*
	 * A FUSE response that may prompt a command to read changed data, for example because it
	 * reveals a file. Before the remote node passes this response to its kernel, it must deliver all
	 * earlier invalidations of file content.
	 */
	MESSAGE_ORDERED_RESPONSE = 8,
	/*
	 * A report that a remote process has read a file that was pushed, or runs a program or library: struct
	 * opened_file.
	 */
	MESSAGE_PREFETCH_OPENED = 10,
	/*
	 * The nodeid of a file that has been removed or replaced. The remote kernel may have cached names for
	 * the file, but none of them refers to the file any more.
	 */
	MESSAGE_REPLACED,
	/*
	 * A file's new attributes: struct pushed_attributes. A request has changed them, so the remote kernel will
	 * need them next.
	 */
	MESSAGE_ATTRIBUTES,
	/*
	 * A change to a name: struct changed_name, followed by the name. It is sent only for a directory whose
	 * listing the node holds.
	 */
	MESSAGE_NAME_CHANGED = 14,
	/* The 64-bit number of a filesystem that is no longer mounted. No later lookup will lead into it. */
	MESSAGE_UNMOUNTED = 18,
	/*
	 * A new write credit: struct write_credit. It is sent before the response to the request that has changed it.
	 */
	MESSAGE_WRITE_CREDIT,
	/* A handle through which a write has failed. Its later writes and closes must wait for their result. */
	MESSAGE_WRITE_FAILED,
	/*
	 * An inode's hints: struct inode_hints. It is sent before the response that reveals the inode, and after each
	 * change.
	 */
	MESSAGE_HINTS,
	/*
	 * A notice that a program has changed: struct changed_program, followed by the file's path. The remote node
	 * must kill the processes that run the file, before it handles later messages.
	 */
	MESSAGE_PROGRAM_CHANGED,
	/*
	 * The response to MESSAGE_PROGRAM_CHANGED: one message with a 32-bit command ID and the path for each command
	 * that has lost a process, and then one with an empty body.
	 */
	MESSAGE_PROGRAM_KILLED,
	/* A FUSE response that grants a lock. It must follow all earlier invalidations, also those of dentries. */
	MESSAGE_LOCK_RESPONSE,
	/*
	 * A part of another message: struct fragment, followed by a part of that message's body. Either end may send
	 * it.
	 */
	MESSAGE_FRAGMENT,
	/* The 64-bit number of a filesystem that has not responded for a while. It is repeated every second. */
	MESSAGE_FILESYSTEM_BLOCKED,
	/* A directory, or a part of it: struct listing_header, followed by a sequence of struct listed_entry. */
	MESSAGE_LISTING,
	/* The nodeid of a directory whose new names will no longer be reported. The node must drop its listing. */
	MESSAGE_LISTING_REVOKED,
	/* The nodeid of a listed inode that the file server has freed. */
	MESSAGE_FORGOTTEN,
	/*
	 * The hashes of consecutive blocks: struct file_blocks, followed by the hashes and the file's path
	 * (blocks.h).
	 */
	MESSAGE_HASHES,
	/* A block whose hash has been sent: struct file_blocks, followed by the content. */
	MESSAGE_BLOCK,
	/*
	 * An event for a file watcher: struct file_event, followed by a path. It follows the invalidations for the
	 * same change.
	 */
	MESSAGE_FILE_EVENT,
	/* The remote node's report of a command's waits: struct command_waits. */
	MESSAGE_WAITS,
};

/* The header of a message. `length` is the size of the body in bytes, without padding. */
struct message {
	uint32_t length;
	uint32_t type;
};

/*
 * The start of MESSAGE_FRAGMENT. A body is sent from its end to its start, so that its headers can change until the
 * last moment. The first fragment of a message discards any incomplete message of the same flow.
 */
struct fragment {
	/* The index of the message's flow, below FLOWS_MAX. */
	uint32_t flow;
	/* The type and the length of the whole message. */
	uint32_t type;
	uint32_t length;
	/* The position of this part in the body. It is 0 in the last fragment. */
	uint32_t offset;
};

/* The body of MESSAGE_HELLO. */
struct hello {
	uint32_t version;
	/* The PID of `dsh-files mount`, whose namespaces commands join. */
	uint32_t pid;
	/*
	 * Which user and group IDs exist in the remote user namespace. The caller's UID and GID always do, and
	 * if this count is 0, no others. Otherwise so do all IDs below the count, the caller's supplementary
	 * groups, NOBODY_ID and the substitute IDs. ALL_IDS means that there is no user namespace.
	 */
	uint32_t mapped_id_count;
};

/* The `mapped_id_count` of a remote node on which every ID exists. */
#define ALL_IDS UINT32_MAX

/* Special user and group IDs in the remote user namespace. */
enum {
	NOBODY_ID = 65534,
	/*
	 * The range of the substitutes that the file server shows for IDs that the namespace does not map. It lies
	 * above the ranges that SSSD and systemd assign.
	 */
	SUBSTITUTE_ID_FIRST = 2100000000,
	SUBSTITUTE_ID_COUNT = 4096,
};

/* The body of MESSAGE_CONTROL_RESULT. */
struct control_result {
	uint32_t id;
	/* An errno value, or 0 on success. */
	uint32_t error;
};

/* The body of MESSAGE_ATTRIBUTES. */
struct pushed_attributes {
	uint64_t nodeid;
	/*
	 * How many requests the file server had received when it read the attributes. The attributes are stale
	 * if the remote node has sent a later write to the file.
	 */
	uint64_t request_count;
	/* The attributes, in which `attr_valid` is 0 if no inotify watch covers the file. */
	struct fuse_attr_out attributes;
};

/* The body of OPCODE_LIST. */
struct list_in {
	/*
	 * The most names to list. The file server ignores the request if the directory has more names, or more than
	 * LISTING_NAMES_MAX.
	 */
	uint32_t names_max;
	/* Whether a process is reading the directory (1), or has only looked names up (0). */
	uint32_t is_being_read;
};

/* The start of MESSAGE_LISTING. */
struct listing_header {
	uint64_t directory;
	/* A mask of `enum listing_flag`. */
	uint32_t flags;
	uint32_t padding;
};

/*
 * The position of a part in its listing, and whether the listing is for the system mounts. A part after the last
 * one adds lookup responses for names that are already listed.
 */
enum listing_flag { LISTING_FIRST = 1 << 0, LISTING_LAST = 1 << 1, LISTING_SYSTEM = 1 << 2 };

/* An entry of MESSAGE_LISTING. get_listed_entry_size returns the distance to the next. */
struct listed_entry {
	/* The response to a LOOKUP of the name, which counts as one. Its nodeid is 0 if the node has to ask. */
	struct fuse_entry_out lookup;
	/*
	 * The directory entry, as in struct fuse_dirent. Entries are ordered by cookie, but READDIR omits those with
	 * the cookie 0.
	 */
	uint64_t inode_number;
	uint64_t cookie;
	uint32_t type;
	uint16_t name_length;
	uint16_t target_length;
	/* The name and a symlink's target, each followed by a null byte. */
	char text[];
};

/* What has happened to a name. The removal or replacement of a name by a local process is an invalidation. */
enum name_change { NAME_CREATED_LOCALLY, NAME_CREATED_REMOTELY, NAME_REMOVED_REMOTELY };

/* The start of MESSAGE_NAME_CHANGED. */
struct changed_name {
	uint64_t directory;
	/* What has happened to the name, an `enum name_change`. */
	uint64_t change;
};

/* The body of MESSAGE_PREFETCH_OPENED. */
struct opened_file {
	uint64_t nodeid;
	/* The ID of the process's command, or 0. */
	uint64_t command;
};

/* The body of MESSAGE_WRITE_CREDIT. */
struct write_credit {
	/* The filesystem's number (FILESYSTEM_SHIFT). Its credit is 0 until the first message. */
	uint64_t filesystem;
	/* How many bytes the remote node may acknowledge per handle before it must wait for a response. */
	uint64_t bytes;
};

/* What the remote node must know about an inode, beyond its attributes. An inode starts without hints. */
enum inode_hint {
	/* Opening the file for reading may need a notice, or fail although its mode allows it, so the file server decides. */
	HINT_FORWARD_OPEN = 1 << 0,
	/* The file server decides about each open, as with HINT_FORWARD_OPEN, because of the export policy. */
	HINT_PROTECTED = 1 << 1,
	/* The file is protected or owner-only, so its content must not be written to the node's disk. */
	HINT_PRIVATE = 1 << 2,
	/* The node must send MESSAGE_PREFETCH_OPENED for each open, as it does for each execve(2). */
	HINT_REPORT_OPEN = 1 << 3,
	/* The file has lost its watch, so its cached content must not be used yet (node/cache/open-files.h). */
	HINT_NEEDS_REVALIDATION = 1 << 4,
	/* The inode is in /tmp or /var/tmp, or is one of those, so the requests that change it need a lineage. */
	HINT_TEMPORARY = 1 << 5,
	/* The file may have extended attributes (xattr-names.h). Otherwise the node reports that it has none. */
	HINT_HAS_XATTRS = 1 << 8,
};

/* The start of a SETXATTR request. Newer headers extend struct fuse_setxattr_in, but dsh negotiates this form. */
struct setxattr_in {
	uint32_t size;
	uint32_t flags;
};

/* The body of MESSAGE_HINTS. */
struct inode_hints {
	uint64_t nodeid;
	/* A mask of `enum inode_hint`. */
	uint64_t hints;
};

/* The response to CREATE and TMPFILE. */
struct create_response {
	struct fuse_entry_out entry;
	struct fuse_open_out open;
};

/* The start of MESSAGE_PROGRAM_CHANGED. */
struct changed_program {
	uint64_t nodeid;
	uint64_t inode_number;
};

/* The start of MESSAGE_FILE_EVENT: a change that a command on the node watches for, but the node has not made. */
struct file_event {
	/* The inotify(7) event. */
	uint64_t mask;
	/* The watched inode's nodeid. For IN_DELETE_SELF, which has no path, a whole response that counts as a lookup. */
	struct fuse_entry_out watched;
};

/* The body of MESSAGE_WAITS: what a command has waited for since the previous such message. */
struct command_waits {
	uint32_t command;
	uint32_t round_trip_count;
	/* The time for reading what the node then caches, and for all other requests, most of which are changes. */
	uint32_t read_ms;
	uint32_t change_ms;
};

/* The protocol's version, size limits and timeouts. */
enum {
	FILES_VERSION = 11,
	/* The largest READ or WRITE, which is the kernel's limit. */
	DATA_BYTES_MAX = 1024 * 1024,
	/* The largest message body: the data of a READ or WRITE, plus its headers and diffs (block-diff.h). */
	MESSAGE_BYTES_LIMIT = DATA_BYTES_MAX + DATA_BYTES_MAX / 7 + 8192,
	/* The most names in a small directory. A larger one is listed only if it is read or often searched. */
	SMALL_LISTING_NAMES_MAX = 4096,
	/* The most names in a listing. Larger directories are never listed. */
	LISTING_NAMES_MAX = 65536,
	/* The most IDs in a lineage. A longer one lacks the most distant ancestors. */
	LINEAGE_MAX = 256,
	/* A cache timeout that never expires in practice. The file server invalidates entries explicitly. */
	FOREVER_SECONDS = 1000000000,
};

/* The bit in `write_flags` that marks a WRITE that the remote node has already acknowledged to its kernel. */
#define WRITE_BEHIND_FLAG (UINT32_C(1) << 31)

/* The bit in `release_flags` that marks a RELEASE whose file is closed because its command has been canceled. */
#define RELEASE_CANCELED_FLAG (UINT32_C(1) << 31)

/* The bit in a request's command ID that marks a process that has its own session, and so may outlive the command. */
#define DAEMON_BIT (UINT32_C(1) << 31)

/* dsh's own request for a directory's MESSAGE_LISTING, with a struct list_in. It gets no response. */
enum { OPCODE_LIST = 62 };

/*
 * The position from which the bits of a nodeid identify the local filesystem that contains the inode. The filesystem
 * of `/` has the number 0.
 */
#define FILESYSTEM_SHIFT 40

/*
 * The nodeid of `/`. It is not FUSE_ROOT_ID, because the kernel creates a connection's root inode before it has
 * negotiated ACLs, and so never caches that inode's ACL. Every absolute path would cost a request.
 */
#define ROOT_NODEID 2

/* The `rdev` of a looked-up directory that is the root of a mount. The kernel ignores it for directories. */
#define MOUNT_ROOT_RDEV 1

/*
 * The ioctl(2) commands that stand for system calls for which FUSE has no request (broker/calls/file-calls.c). The
 * argument is the ID of the calling thread, shifted left by IOCTL_THREAD_SHIFT. DIRECTORY_FLOCK_IOCTL, a
 * non-blocking flock(2), adds LOCK_SH, LOCK_EX or LOCK_UN. The RELEASEDIR that ends the lock gets no response.
 * CONNECT_IOCTL only announces a connect(2), and fails if the command has been fenced.
 */
#define DIRECTORY_FLOCK_IOCTL _IO(0xd5, 1)
#define SYNCFS_IOCTL _IO(0xd5, 2)
#define SYNC_IOCTL _IO(0xd5, 3)
#define CONNECT_IOCTL _IO(0xd5, 5)
#define IOCTL_THREAD_SHIFT 8

/*
 * The ioctl(2) command that stands for inotify_add_watch(2), in the same way. It subscribes the command to the
 * inode's MESSAGE_FILE_EVENT. With the flag, it asks for a notice instead: to the command, or without one, to the
 * inode's watchers. Request ID 0 gets no response.
 */
#define WATCH_IOCTL _IO(0xd5, 4)
#define WATCH_FAILED_FLAG 1

/* The ID of a MESSAGE_CONTROL whose result is ignored. It must not look like a sync point. */
#define CONTROL_ID_IGNORED (CONTROL_SYNC_POINT_BIT - 1)
/*
 * The bit in the ID of an empty MESSAGE_CONTROL that marks a sync point, which the node publishes
 * (command-registry.h).
 */
#define CONTROL_SYNC_POINT_BIT (UINT32_C(1) << 31)

/*
 * The bit that marks the ID of each request from a read-only mount of program directories, such as /usr
 * (node/kernel/connections.h).
 */
#define SYSTEM_MOUNT_BIT (UINT64_C(1) << 62)

/*
 * Returns the response to an OPEN with these open(2) flags, which either end may give. A file handle is the ID of
 * the request that opened the file.
 */
struct fuse_open_out make_open_response(uint64_t request_id, uint32_t flags);

/* Returns the size of an entry with its text and padding. */
size_t get_listed_entry_size(const struct listed_entry *entry);

/* Returns true for the opcodes that only read data or metadata. */
bool is_query(uint32_t opcode);
/* Returns true for the opcodes that can change a file or a name without a handle, and so may end with a lineage. */
bool may_have_lineage(uint32_t opcode);

/* A message whose last fragment has not arrived. */
struct incomplete_message {
	struct message header;
	/* The number of bytes at the start of the body that are still missing. */
	size_t missing_bytes;
	uint8_t *body;
};

/* A buffered connection over a pair of non-blocking descriptors. */
struct wire {
	int input;
	int output;
	struct buffer received;
	struct incomplete_message incomplete[FLOWS_MAX];
	/* The send queue. After wire_flush, it is empty only if no message is deferred either. */
	struct buffer queued;
	struct fair_queue deferred;
	struct quantum quantum;
};

/* Handles one received message. Returns false on a protocol violation. */
typedef bool message_handler(void *receiver, const struct message *message, const void *body);

/*
 * Queues a message whose body consists of two parts, `header` and `rest`. Either part may be empty. `header` is
 * the start of the body, such as a FUSE header; this function adds the struct message itself.
 */
void wire_send(struct wire *wire, enum message_type type, const void *header, size_t header_length,
               const void *rest, size_t rest_length);
/* Appends to the last message of the send queue, of which nothing may have been sent. Invalidates `last`. */
void wire_extend(struct wire *wire, struct message *last, const void *bytes, size_t length);
/*
 * Returns true if the unsent messages take too much memory. Until they have drained, stop any activity that could
 * add to them without limit.
 */
bool wire_is_congested(const struct wire *wire);
/* Reads available input into the receive buffer. Returns false if the peer has disconnected. */
bool wire_fill(struct wire *wire);
/* Passes each complete received message to `handle`. Returns false on a protocol violation. */
bool wire_dispatch(struct wire *wire, message_handler *handle, void *receiver);

#endif
