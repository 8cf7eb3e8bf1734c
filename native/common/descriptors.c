/* Opens, closes and passes descriptors, and reads and writes small files. */
#include "descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "kernel-abi.h"

enum {
	/*
	 * The number at which the fallback loop of close_descriptor_range stops closing descriptors. The
	 * kernel assigns the lowest free number, so a process has a higher descriptor only if it has had this
	 * many open at once.
	 */
	OPEN_DESCRIPTORS_MAX = 65536,
};

bool open_missing_standard_descriptors(void)
{
	/* open(2) returns the lowest free number. */
	for (int each = 0; each <= STDERR_FILENO; each += 1)
		if (fcntl(each, F_GETFD) < 0 && open("/dev/null", O_RDWR) < 0)
			return false;
	return true;
}

int open_unreadable_input(void)
{
	return socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
}

bool is_unreadable_input(int descriptor)
{
	struct sockaddr_un address = {0};
	socklen_t length = sizeof address;
	if (getsockname(descriptor, (struct sockaddr *)&address, &length) < 0 ||
	    address.sun_family != AF_UNIX)
		return false;
	bool is_unbound = length == sizeof address.sun_family;
	return is_unbound && getpeername(descriptor, (struct sockaddr *)&address, &length) < 0 &&
	       errno == ENOTCONN;
}

void release_standard_descriptors(int mask)
{
	for (int each = STDIN_FILENO; each <= STDOUT_FILENO; each += 1)
		if (mask >> each & 1)
			close(each);
	open_missing_standard_descriptors();
}

static void close_descriptor_range(int first, int last)
{
	if (first > last || syscall(NR_CLOSE_RANGE, (unsigned)first, (unsigned)last, 0U) == 0)
		return;
	/* Fall back to a loop on Linux before 5.9. */
	for (int each = first; each <= last && each < OPEN_DESCRIPTORS_MAX; each += 1)
		close(each);
}

static int compare_numbers(const void *left, const void *right)
{
	return *(const int *)left - *(const int *)right;
}

void close_descriptors_except(int *retained, size_t count)
{
	qsort(retained, count, sizeof retained[0], compare_numbers);
	int first = 0;
	for (size_t i = 0; i < count; i += 1) {
		if (retained[i] < first)
			continue;
		close_descriptor_range(first, retained[i] - 1);
		first = retained[i] + 1;
	}
	close_descriptor_range(first, INT_MAX);
}

void close_descriptor(int *descriptor)
{
	if (*descriptor > STDERR_FILENO)
		close(*descriptor);
	*descriptor = -1;
}

int duplicate_above_stderr(int descriptor)
{
	return fcntl(descriptor, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
}

int raise_file_limit(void)
{
	struct rlimit files = {0};
	if (getrlimit(RLIMIT_NOFILE, &files) == 0)
		setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
	return files.rlim_max < INT_MAX ? (int)files.rlim_max : INT_MAX;
}

void set_nonblocking(int descriptor)
{
	fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NONBLOCK);
}

char *read_small_file(int directory, const char *path, char *text, size_t size)
{
	int file = openat(directory, path, O_RDONLY | O_CLOEXEC);
	ssize_t length = file < 0 ? 0 : read(file, text, size - 1);
	if (file >= 0)
		close(file);
	text[length > 0 ? length : 0] = '\0';
	return text;
}

char *read_symlink(int directory, const char *path, char *text, size_t size)
{
	ssize_t length = readlinkat(directory, path, text, size - 1);
	text[length > 0 ? length : 0] = '\0';
	return text;
}

char *read_descriptor_link(int descriptor, char *text, size_t size)
{
	char path[32];
	snprintf(path, sizeof path, "/proc/self/fd/%d", descriptor);
	return read_symlink(AT_FDCWD, path, text, size);
}

bool write_setting(const char *path, const char *text)
{
	int file = open(path, O_WRONLY | O_CLOEXEC);
	bool is_written = file >= 0 && write(file, text, strlen(text)) >= 0;
	if (file >= 0)
		close(file);
	return is_written;
}

const char *get_memory_device_path(unsigned minor_number)
{
	static const char *const paths[] = {
		[3] = "/dev/null",   [5] = "/dev/zero",    [7] = "/dev/full",
		[8] = "/dev/random", [9] = "/dev/urandom",
	};
	return minor_number < sizeof paths / sizeof paths[0] ? paths[minor_number] : NULL;
}

int connect_unix_socket(const char *path, int type)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	memcpy(address.sun_path, path, strnlen(path, sizeof address.sun_path - 1));
	int connection = socket(AF_UNIX, type | SOCK_CLOEXEC, 0);
	if (connection < 0 || connect(connection, (const void *)&address, sizeof address) == 0)
		return connection;
	close(connection);
	return -1;
}

union descriptor_control {
	struct cmsghdr header;
	char bytes[CMSG_SPACE(PASSED_DESCRIPTORS_MAX * sizeof(int))];
};

bool send_descriptors(int socket, struct iovec *parts, uint8_t part_count, const int *descriptors,
                      size_t count)
{
	socklen_t length = (socklen_t)CMSG_LEN(count * sizeof(int));
	union descriptor_control control = {
		{.cmsg_len = length, .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS}};
	struct msghdr message = {.msg_iov = parts,
	                         .msg_iovlen = part_count,
	                         .msg_control = &control,
	                         .msg_controllen = length};
	memcpy(control.bytes + CMSG_LEN(0), descriptors, count * sizeof(int));
	return sendmsg(socket, &message, MSG_NOSIGNAL) >= 0;
}

ssize_t receive_descriptors(int socket, struct iovec *parts, uint8_t part_count, int *descriptors,
                            size_t count, int flags)
{
	union descriptor_control control = {0};
	struct msghdr message = {.msg_iov = parts, .msg_iovlen = part_count, .msg_control = &control};
	/* The padding of CMSG_SPACE could admit one more descriptor. */
	message.msg_controllen = (socklen_t)CMSG_LEN(count * sizeof(int));
	ssize_t length = recvmsg(socket, &message, flags);
	memset(descriptors, -1, count * sizeof(int));
	if (control.header.cmsg_type == SCM_RIGHTS)
		memcpy(descriptors, control.bytes + CMSG_LEN(0), control.header.cmsg_len - CMSG_LEN(0));
	return length;
}

void enlarge_send_buffer(int socket)
{
	enum { BUFFER_BYTES = 512 * 1024 };
	setsockopt(socket, SOL_SOCKET, SO_SNDBUF, &(int){BUFFER_BYTES}, sizeof(int));
}
