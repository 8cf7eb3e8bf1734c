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
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <unistd.h>

#include "descriptors.h"
#include "mount.h"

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

/*
 * `main_thread_lifeline` is a pipe that reaches end of file when the main thread has exited.
 * `all_threads_lifeline` does so when all threads have exited.
 */
_Noreturn static void run_watchdog(struct fuse_devices clones, int main_thread_lifeline,
                                   int all_threads_lifeline)
{
	int retained[] = {clones.caller, clones.system, main_thread_lifeline, all_threads_lifeline};
	close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	while (poll(&(struct pollfd){.fd = main_thread_lifeline, .events = POLLIN}, 1, -1) < 0)
		continue;
	struct pollfd watched[] = {
		{.fd = all_threads_lifeline, .events = POLLIN},
		{.fd = clones.caller, .events = POLLIN},
		{.fd = clones.system, .events = POLLIN},
	};
	while (poll(watched, 3, -1) < 0 || watched[0].revents == 0)
		for (size_t i = 1; i < 3; i += 1)
			if (watched[i].revents & POLLIN)
				fail_request(watched[i].fd);
	_exit(0);
}

bool watchdog_start(struct remote_fs *fs)
{
	int main_thread_lifeline[2], all_threads_lifeline[2];
	if (pipe2(main_thread_lifeline, O_CLOEXEC) < 0 || pipe2(all_threads_lifeline, O_CLOEXEC) < 0)
		return false;
	pid_t child = fork();
	if (child == 0)
		run_watchdog(fs->clones, main_thread_lifeline[0], all_threads_lifeline[0]);
	close(main_thread_lifeline[0]);
	close(all_threads_lifeline[0]);
	fs->all_threads_lifeline = all_threads_lifeline[1];
	return child > 0;
}

bool unshare_notifier_descriptors(const struct remote_fs *fs, int pipe_to_main)
{
	int retained[] = {fs->clones.caller, fs->clones.system, fs->all_threads_lifeline, pipe_to_main};
	if (unshare(CLONE_FILES) < 0)
		return false;
	close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	return true;
}
