/*
 * Ensures that no thread of `dsh-files mount` waits forever on the mount that the process itself serves.
 *
 * The notifier threads, which write invalidations to /dev/fuse, block in the kernel until FUSE requests
 * complete, and not even SIGKILL interrupts that wait. The kernel would abort the connection on the last close
 * of /dev/fuse, but a blocked thread holds the device open. Hence:
 *
 * - Only the main thread holds the descriptors from which requests are read. Notifiers hold clones of them
 *   (FUSE_DEV_IOC_CLONE) in private descriptor tables. No matter how the main thread exits, the kernel then
 *   fails all requests that the main thread had read.
 * - The watchdog, a child process, then reads and fails all other requests until the notifiers have exited.
 */
#include "watchdog.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "descriptors.h"
#include "wire/wire.h"

/* The socket to the watchdog. Only the main thread holds it, so it closes when that thread exits. */
static int watchdog_socket;
/* The write end of a pipe that every thread holds open. */
static int thread_lifeline;

static void fail_request(int device)
{
	_Alignas(uint64_t) static uint8_t bytes[MESSAGE_BYTES_LIMIT];
	const struct fuse_in_header *request = (const void *)bytes;
	if (read(device, bytes, sizeof bytes) < 0)
		return;
	struct fuse_out_header response = {sizeof response, -ENOTCONN, request->unique};
	if (write(device, &response, sizeof response) < 0) {
		/* Some requests, such as FORGET, accept no response. */
	}
}

/* Returns the next descriptor from watchdog_add_device, or -1 once the main thread has exited. */
static int receive_device(int socket)
{
	int device;
	while (receive_descriptors(socket, &(struct iovec){&(char){0}, 1}, 1, &device, 1, 0) < 0 &&
	       errno == EINTR)
		continue;
	return device;
}

/*
 * Collects the connections' descriptors, and fails their requests once the main thread has exited.
 * `all_threads_lifeline` is a pipe that reaches end of file when all threads have exited.
 */
_Noreturn static void run_watchdog(int socket, int all_threads_lifeline)
{
	int retained[] = {socket, all_threads_lifeline};
	struct pollfd watched[1 + CONNECTIONS_MAX] = {{.fd = all_threads_lifeline, .events = POLLIN}};
	size_t count = 1;
	close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	for (int device; (device = receive_device(socket)) >= 0;)
		if (count <= CONNECTIONS_MAX)
			watched[count++] = (struct pollfd){.fd = device, .events = POLLIN};
	while (poll(watched, count, -1) < 0 || watched[0].revents == 0)
		for (size_t i = 1; i < count; i += 1)
			if (watched[i].revents & POLLIN)
				fail_request(watched[i].fd);
	_exit(0);
}

bool watchdog_start(void)
{
	int sockets[2], all_threads_lifeline[2];
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, sockets) < 0 ||
	    pipe2(all_threads_lifeline, O_CLOEXEC) < 0)
		return false;
	pid_t child = fork();
	if (child == 0)
		run_watchdog(sockets[0], all_threads_lifeline[0]);
	close(sockets[0]);
	close(all_threads_lifeline[0]);
	watchdog_socket = sockets[1];
	thread_lifeline = all_threads_lifeline[1];
	return child > 0;
}

bool watchdog_add_device(int clone)
{
	return send_descriptors(watchdog_socket, &(struct iovec){"", 1}, 1, &clone, 1);
}

bool watchdog_add_thread(int descriptor, int other)
{
	int retained[] = {descriptor, other, thread_lifeline};
	if (unshare(CLONE_FILES) < 0)
		return false;
	close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	return true;
}
