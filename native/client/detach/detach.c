#include "detach.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "diagnostic.h"
#include "descriptors.h"
#include "installation.h"
#include "job-directory.h"
#include "mount-kind.h"
#include "program.h"

enum {
	PIECE_BYTES = 65536,
	/* The pause before another attempt doubles. Together they outlast a reboot of a node: 21 minutes. */
	PAUSE_SECONDS_MIN = 5,
	PAUSE_SECONDS_MAX = 640,
};

/* The caller's process, the keeper and the dsh in the background share this memory. */
struct shared_state {
	/* Empty until the agent has accepted the job. */
	char own_node[MESSAGE_BYTES_MAX + 1];
	struct outcome outcome;
};
static struct shared_state *shared;

static struct job_folder folder;
/* The caller's process waits until nobody has this pipe open. */
static int awaited = -1;

void detached_accepted(const uint8_t *node, size_t length)
{
	if (awaited < 0)
		return;
	/* Whoever has interrupted dsh does not expect a job. */
	if (poll(&(struct pollfd){.fd = awaited}, 1, 0) > 0)
		raise(SIGKILL);
	memcpy(shared->own_node, node, length);
	close_descriptor(&awaited);
}

void detached_started(const char *node)
{
	if (shared != NULL)
		job_folder_note_node(&folder, node);
}

/* Returns what read(2) returned. */
static ssize_t keep_output(int output)
{
	static char piece[PIECE_BYTES];
	ssize_t length = read(output, piece, sizeof piece);
	if (length > 0)
		job_folder_keep(&folder, piece, (size_t)length);
	return length;
}

/* Returns the status of waitpid(2). */
static int await_attempt(pid_t attempt, int output, int signals)
{
	struct pollfd watched[] = {{output, POLLIN, 0}, {signals, POLLIN, 0}};
	struct signalfd_siginfo information;
	int status;
	do {
		poll(watched, 2, -1);
		keep_output(output);
	} while (read(signals, &information, sizeof information) < 0 ||
	         waitpid(attempt, &status, WNOHANG) != attempt);
	/* One piece is all that a pipe holds. */
	keep_output(output);
	return status;
}

/*
 * Returns the pause before the next attempt; 0: there is none. Nobody is there to call dsh again, so a job that was
 * accepted does not give up at once if its agent ends or its node cannot be reached.
 */
static unsigned plan_attempt(const struct options *options, uint64_t *losses, unsigned last_seconds)
{
	const struct outcome *outcome = &shared->outcome;
	if (shared->own_node[0] == '\0' || faccessat(folder.descriptor, "dismissed", F_OK, 0) == 0)
		return 0;
	if (outcome->verdict == VERDICT_LOST)
		return ++*losses <= options->retries ? PAUSE_SECONDS_MIN : 0;
	/* After a sleep, the connection for the files may be the first that is found dead. */
	bool lacks_node = outcome->verdict == VERDICT_NOT_STARTED &&
	                  (outcome->value == FAILURE_NO_NODE || outcome->value == FAILURE_NO_DIRECTORY);
	if (!lacks_node || options->wait_ms > 0 || last_seconds >= PAUSE_SECONDS_MAX)
		return 0;
	return last_seconds == 0 ? PAUSE_SECONDS_MIN : 2 * last_seconds;
}

static void become_attempt(int output, unsigned pause_seconds)
{
	int kept[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, folder.descriptor, awaited};
	sigset_t none;
	setpgid(0, 0);
	/* Without its keeper, a job would run on where nobody sees it. */
	prctl(PR_SET_PDEATHSIG, SIGTERM);
	dup2(output, STDOUT_FILENO);
	dup2(output, STDERR_FILENO);
	close_descriptors_except(kept, sizeof kept / sizeof kept[0]);
	/* Otherwise Python holds back what it prints to a pipe. */
	setenv("PYTHONUNBUFFERED", "1", false);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	if (pause_seconds == 0)
		return;
	complain("trying again in %u s", pause_seconds);
	sleep(pause_seconds);
}

_Noreturn static void give_up(void)
{
	dprintf(folder.output, "dsh: cannot start the job: %s\n", strerror(errno));
	_exit(EXIT_NOT_STARTED);
}

/* Blocks all signals, so that the keeper can note the end. Returns a descriptor that tells of children. */
static int become_keeper(void)
{
	int kept[] = {folder.parent, folder.descriptor, folder.output, folder.alive, awaited};
	sigset_t signals;
	setsid();
	close_descriptors_except(kept, sizeof kept / sizeof kept[0]);
	fill_standard_descriptors();
	hold_installation();
	sigfillset(&signals);
	sigprocmask(SIG_SETMASK, &signals, NULL);
	sigemptyset(&signals);
	sigaddset(&signals, SIGCHLD);
	return signalfd(-1, &signals, SFD_NONBLOCK);
}

/* Returns only in the process of an attempt. */
static void keep(const struct options *options)
{
	int signals = become_keeper(), output[2], status;
	unsigned pause_seconds = 0;
	uint64_t losses = 0;
	if (signals < 0 || pipe(output) < 0)
		give_up();
	set_nonblocking(output[0]);
	do {
		shared->outcome = (struct outcome){0};
		job_folder_note_node(&folder, "");
		pid_t attempt = fork();
		if (attempt == 0) {
			become_attempt(output[1], pause_seconds);
			return;
		}
		if (attempt < 0)
			give_up();
		job_folder_note_start(&folder, attempt);
		close_descriptor(&awaited);
		status = await_attempt(attempt, output[0], signals);
		pause_seconds = WIFEXITED(status) ? plan_attempt(options, &losses, pause_seconds) : 0;
	} while (pause_seconds > 0);
	job_folder_note_end(&folder, shared->outcome.verdict, status);
	job_folder_remove_old(&folder);
	/* Processes that the command leaves behind may go on printing, as they do after nohup(1). */
	close(output[1]);
	while (keep_output(output[0]) != 0)
		poll(&(struct pollfd){output[0], POLLIN, 0}, 1, -1);
	_exit(WIFEXITED(status) ? WEXITSTATUS(status) : EXIT_NOT_STARTED);
}

/* Ends as dsh would have ended in the foreground, and leaves nothing behind. */
_Noreturn static void tell_refusal(pid_t keeper)
{
	static char text[PIECE_BYTES];
	int status = 0;
	waitpid(keeper, &status, 0);
	if (pread(folder.output, text, sizeof text - 1, 0) > 0)
		fputs(text, stderr);
	job_folder_remove(&folder);
	_exit(WEXITSTATUS(status) != 0 ? WEXITSTATUS(status) : EXIT_NOT_STARTED);
}

_Noreturn static void tell_name(const struct options *options)
{
	const char *node = shared->own_node;
	if (printf("%s:%s\n", node, folder.name) < 0 || fflush(stdout) != 0) {
		complain("job %s runs, but its name could not be printed: %s", folder.name, strerror(errno));
		_exit(1);
	}
	if (!options->is_quiet)
		complain("you may log out, but the job is lost if %s is switched off or goes to sleep", node);
	_exit(0);
}

/* The user should hear of a typo now, and not after hours of waiting. */
static void check_program(const struct options *options, struct outcome *outcome)
{
	struct failure failure;
	bool is_from_here = !options->uses_node_system && options->node_directories.count == 0 &&
	                    read_variable("DSH_NODE_DIRS") == NULL && getenv("PATH") != NULL;
	if (!is_from_here || is_program(options->command[0]))
		return;
	explain_missing(options->command[0], &failure);
	outcome_failed(outcome, &failure);
	outcome_finish(outcome);
}

const char *detach(const struct options *options, char *const words[], struct outcome **outcome)
{
	int ends[2];
	char byte;
	if (mount_kind_of("/var/tmp") == MOUNT_TRAVELLING)
		refuse("--detach: these are the files of another machine; start the job there");
	check_program(options, *outcome);
	/* No file that is opened from now on may get the number of one that is closed. */
	fill_standard_descriptors();
	signal(SIGCHLD, SIG_DFL);
	if (!job_folder_make(&folder, options->command, words + 1, *outcome))
		outcome_finish(*outcome);
	shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	pid_t keeper = shared == MAP_FAILED || pipe2(ends, O_CLOEXEC) < 0 ? -1 : fork();
	if (keeper < 0) {
		outcome_not_started(*outcome, "cannot start the job: %s", strerror(errno));
		job_folder_remove(&folder);
		outcome_finish(*outcome);
	}
	if (keeper == 0) {
		awaited = ends[1];
		keep(options);
		*outcome = &shared->outcome;
		return folder.name;
	}
	close(ends[1]);
	close(folder.alive);
	if (read(ends[0], &byte, 1) < 0 || shared->own_node[0] == '\0')
		tell_refusal(keeper);
	tell_name(options);
}
