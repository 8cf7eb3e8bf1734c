/*
 * A command, as decoded from a START frame. The specification is src/core/wire/command.ts. Strings are raw
 * bytes; only NUL is rejected, because no argument can contain one.
 */
#ifndef DSH_COMMAND_H
#define DSH_COMMAND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/types.h>
#include <time.h>

#include "fields.generated.h"
#include "frame.h"
#include "file-report.h"

/* The `mount_generation` of a command that does not rely on a shared filesystem check (directory-check.h). */
#define NO_MOUNT_GENERATION UINT64_MAX

/* The most descriptors that a command gets. */
enum { COMMAND_ENDS_MAX = STREAM_COUNT + INHERITED_MAX };

/* A resource limit for setrlimit(2). UINT64_MAX means unlimited. */
struct limit {
	bool is_given;
	uint64_t soft;
	uint64_t hard;
};

/* The regular file that is the caller's stdin (input-file.h). */
struct input_file {
	/* False if stdin is anything else. */
	bool is_present;
	off_t offset;
	uint64_t inode;
	struct timespec mtime;
	mode_t mode;
	/* The access mode and O_APPEND. */
	int flags;
	/* The path under which this node should see the file, or NULL. */
	const char *path;
	/* The whole content, or NULL. */
	const char *copy;
	size_t copy_bytes;
};

/* A program with its arguments, environment and process attributes. */
struct command {
	/*
	 * True if this is a directory check (directory-check.h). No program runs; the arguments are passed to
	 * describe_directory instead.
	 */
	bool is_directory_check;
	/* True if the command runs on this node's own filesystem (node-login.h). */
	bool uses_node_login;
	/* Both arrays are NULL-terminated, as execve(2) requires. */
	char **arguments;
	char **environment;
	size_t environment_count;
	char *directory;
	mode_t umask;
	bool has_nice;
	int nice;
	/* The minimum nice level (priority.h), or -1 if the cluster's configuration file sets none. */
	int min_nice;
	/* Indexed by resource, such as RLIMIT_CPU. */
	struct limit limits[RLIM_NLIMITS];
	/*
	 * Bit masks over descriptors 0, 1 and 2: which are a terminal, closed, or /dev/null. A descriptor that
	 * is in none of the masks is a pipe or `input_file`.
	 */
	uint8_t terminals;
	uint8_t closed;
	uint8_t null_devices;
	struct input_file input_file;
	struct inherited *inherited;
	size_t inherited_count;
	/* Standard error is the same open file as standard output. */
	bool has_merged_output;
	/* The window size and the termios(3) modes of the caller's terminal, if the frame includes them. */
	bool has_window;
	struct winsize window;
	bool has_modes;
	uint8_t modes[TERMINAL_MODES_BYTES];
	/* Limits in bytes and milliseconds. 0 means no limit. */
	uint64_t memory_limit;
	uint64_t timeout_ms;
	uint64_t lease_ms;
	/*
	 * True if the job finishes only when its output reaches end of file. If a background process holds the
	 * output open, the job may therefore finish long after the command has exited.
	 */
	bool waits_for_eof;
	/* The signals that the caller ignores, as a bit mask in which bit 0 is signal 1. */
	uint64_t ignored_signals;
	/* Run the coherence barrier before and after the command. */
	bool needs_barrier;
	/* Run the barrier only if the working directory is on a network filesystem on this node. */
	bool needs_barrier_if_network_mount;
	/* The barrier's timeout, or 0 for none. */
	uint64_t coherence_timeout_ms;
	/*
	 * The inode number that the client sees for the working directory if that directory is on NFS, and 0
	 * otherwise.
	 */
	uint64_t directory_inode;
	/*
	 * The files that the command's arguments name, each with the attributes that the client sees
	 * (file-report.h). Each path is NUL-terminated.
	 */
	struct file_report *argument_files;
	size_t argument_file_count;
	/*
	 * The serial number of the shared filesystem check that the command relies on (directory-check.h), or
	 * NO_MOUNT_GENERATION.
	 */
	uint64_t mount_generation;
	/* The GPUs, whole or fractional, that are reserved for this command (job-locks.c). */
	const char **gpus;
	size_t gpu_count;
	/* The CPUs and memory that are reserved for this command (resource-locks.h), or NULL. */
	const char *resource_lock;
	/*
	 * With file forwarding, the PID of the `dsh-files mount` process, whose user and mount namespaces the
	 * command joins (join-namespace.h). Otherwise 0.
	 */
	uint64_t namespace_pid;
	/* With file forwarding, the ID under which the file server knows the command (command-registry.h). */
	uint32_t id;
	/* True if `localhost` and Unix sockets are the caller's (broker/sockets/socket-calls.h). */
	bool forwards_sockets;
	/* The sync point that the remote filesystem must have reached before the command starts, or 0. */
	uint32_t sync_point;
	/* The caller's supplementary groups, which apply in those namespaces. */
	gid_t *groups;
	size_t group_count;
	/* The storage for all strings. */
	char *string_storage;
	/* The PWD entry that adopt_node_login has allocated, or NULL. */
	char *pwd_variable;
};

/*
 * Decodes the payload of a START frame. Returns NULL on success; free the command with command_free afterward.
 * Otherwise returns a static error message, and there is nothing to free.
 */
const char *command_decode(const uint8_t *bytes, size_t length, struct command *command);
/* Frees the memory that command_decode allocated. */
void command_free(struct command *command);

#endif
