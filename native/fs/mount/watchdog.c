/*
 * Ensures that no thread of `dsh-files mount` waits forever for the mount that the process itself serves.
 *
 * Notifier threads block in the kernel until FUSE requests are answered, and not even SIGKILL ends that wait. The
 * kernel would abort the connection with the last close of /dev/fuse, but a blocked thread keeps it open. Hence:
 *
 * - Only the main thread holds the descriptors from which requests are read. Notifiers have clones, in descriptor
 *   tables of their own. However the main thread exits, the kernel fails all requests that it had read.
 * - The watchdog, a child process, then fails the requests that were not read yet, until the notifiers are gone.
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
		/* Some requests, such as FORGET, take no response. */
	}
}

/* The two pipes report end of file when the main thread, and when all threads, have exited. */
_Noreturn static void run_watchdog(struct devices clones, int main_thread, int all_threads)
{
	int kept[] = {clones.caller, clones.system, main_thread, all_threads};
	close_descriptors_except(kept, sizeof kept / sizeof kept[0]);
	while (poll(&(struct pollfd){.fd = main_thread, .events = POLLIN}, 1, -1) < 0)
		continue;
	struct pollfd watched[] = {
		{.fd = all_threads, .events = POLLIN},
		{.fd = clones.caller, .events = POLLIN},
		{.fd = clones.system, .events = POLLIN},
	};
	while (poll(watched, 3, -1) < 0 || watched[0].revents == 0)
		for (size_t i = 1; i < 3; i += 1)
			if (watched[i].revents & POLLIN)
				fail_request(watched[i].fd);
	_exit(0);
}

bool watchdog_start(struct node *node)
{
	int main_thread[2], all_threads[2];
	if (pipe2(main_thread, O_CLOEXEC) < 0 || pipe2(all_threads, O_CLOEXEC) < 0)
		return false;
	pid_t child = fork();
	if (child == 0)
		run_watchdog(node->clones, main_thread[0], all_threads[0]);
	close(main_thread[0]);
	close(all_threads[0]);
	node->notifier_lifeline = all_threads[1];
	return child > 0;
}

bool isolate_notifier(const struct node *node, int events)
{
	int kept[] = {node->clones.caller, node->clones.system, node->notifier_lifeline, events};
	if (unshare(CLONE_FILES) < 0)
		return false;
	close_descriptors_except(kept, sizeof kept / sizeof kept[0]);
	return true;
}
