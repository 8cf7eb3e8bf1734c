/* File descriptor helpers, mostly to prevent descriptors from being inherited or reused by mistake. */
#ifndef DSH_DESCRIPTORS_H
#define DSH_DESCRIPTORS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

/*
 * Opens /dev/null in place of each of the descriptors 0, 1 and 2 that is closed, so that no other file gets
 * that number. Returns false and sets errno if /dev/null cannot be opened.
 */
bool open_missing_standard_descriptors(void);
/*
 * Returns a close-on-exec descriptor that every read fails on, or -1 with errno set. It is an unconnected socket,
 * because Node.js, Go and Rust treat a closed or write-only stdin as empty, and /dev/stdin would reopen a file.
 */
int open_unreadable_input(void);
/* Returns whether open_unreadable_input could have returned `descriptor`. */
bool is_unreadable_input(int descriptor);
/* Replaces stdin and stdout with /dev/null if their bits are in `mask`. stderr stays, for diagnostics. */
void release_standard_descriptors(int mask);
/* Closes every descriptor that is not in `retained`. Sorts `retained`, and ignores negative entries. */
void close_descriptors_except(int *retained, size_t count);
/*
 * Closes `*descriptor` and sets it to -1. Never closes 0, 1 or 2, because the next file to be opened would get
 * that number.
 */
void close_descriptor(int *descriptor);
/* Returns a close-on-exec duplicate whose number is above 2, or -1 with errno set. */
int duplicate_above_stderr(int descriptor);
/* Raises the soft RLIMIT_NOFILE to the hard limit, and returns it. */
int raise_file_limit(void);
/* Sets O_NONBLOCK, which affects every process that shares the open file description. */
void set_nonblocking(int descriptor);
/* Lets a Unix socket accept several full DATA frames at once, as far as net.core.wmem_max allows. */
void enlarge_send_buffer(int socket);
/* Reads the start of a file into `text`, and returns that string. It is empty on failure. See openat(2). */
char *read_small_file(int directory, const char *path, char *text, size_t size);
/* Reads the target of a symbolic link into `text`, and returns that string. It is empty on failure. */
char *read_symlink(int directory, const char *path, char *text, size_t size);
/* Reads the link in /proc for one of this process's descriptors, such as `pipe:[123]`, as read_symlink does. */
char *read_descriptor_link(int descriptor, char *text, size_t size);
/* Writes `text` to an existing file, such as one in /proc. Returns false and sets errno on failure. */
bool write_setting(const char *path, const char *text);
/* Returns the path of a stateless device with major number 1, such as /dev/null, or NULL for any other. */
const char *get_memory_device_path(unsigned minor_number);

/* Returns a close-on-exec socket that is connected to `path`, or -1 with errno set. `type` is as for socket(2). */
int connect_unix_socket(const char *path, int type);

/* The most descriptors that one message may carry. */
enum { PASSED_DESCRIPTORS_MAX = 253 };

/* Sends a message with `count` descriptors over a Unix socket. Returns false and sets errno on failure. */
bool send_descriptors(int socket, struct iovec *parts, uint8_t part_count, const int *descriptors,
                      size_t count);
/*
 * Receives such a message, with the flags and the result of recvmsg(2). Of the `count` descriptors, those that the
 * message lacks are set to -1.
 */
ssize_t receive_descriptors(int socket, struct iovec *parts, uint8_t part_count, int *descriptors,
                            size_t count, int flags);

#endif
