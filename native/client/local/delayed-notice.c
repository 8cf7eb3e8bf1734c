/* Watches a command from outside, by polling, because Linux 4.18 has no pidfd. */
#include "delayed-notice.h"

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "descriptors.h"
#include "process-status.h"
#include "remote/frame-handlers.h"

/* How often to check whether the command has exited. A reader of its stderr sees the end at most this much later. */
enum { POLL_INTERVAL_MS = 20 };

static bool is_running(pid_t pid)
{
	return kill(pid, 0) == 0 && !read_process_status(pid).is_zombie;
}

static _Noreturn void watch_command(struct relay *relay, pid_t command)
{
	close_descriptors_except((int[]){STDERR_FILENO}, 1);
	signals_unblock(relay->signals);
	while (relay->notice_deadline_ms != 0 && is_running(command)) {
		print_due_notice(relay);
		poll(NULL, 0, POLL_INTERVAL_MS);
	}
	_exit(0);
}

void delegate_notice(struct relay *relay)
{
	if (relay->notice_deadline_ms == 0)
		return;
	pid_t command = getpid();
	pid_t child = fork();
	if (child > 0)
		waitpid(child, NULL, 0);
	if (child != 0)
		return;
	if (fork() == 0)
		watch_command(relay, command);
	_exit(0);
}
