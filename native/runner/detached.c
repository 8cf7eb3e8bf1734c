#include "detached.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "complain.h"
#include "descriptors.h"
#include "guest.h"
#include "job-folder.h"
#include "program.h"

enum { PIECE_BYTES = 65536 };

struct program {
	char *const *arguments;
	int guest_nice;
	/* The command gets them back. */
	sigset_t signals;
	mode_t umask;
};

struct keeper {
	struct job_folder *folder;
	pid_t command;
	/* What the command prints. */
	int output;
	/* Tells of the command's end. */
	int signals;
};

/* Becomes the program, or reports why not. */
_Noreturn static void start(const struct program *program, int output, int report)
{
	struct failure failure = {0};
	int input = open("/dev/null", O_RDONLY);
	/* A group of its own, so that `dshctl kill` reaches its children, too. */
	setpgid(0, 0);
	dup2(input, STDIN_FILENO);
	dup2(output, STDOUT_FILENO);
	dup2(output, STDERR_FILENO);
	close_descriptor(&input);
	umask(program->umask);
	sigprocmask(SIG_SETMASK, &program->signals, NULL);
	become_program(program->arguments, &failure);
	_exit(write(report, &failure, sizeof failure) < 0 ? 1 : 0);
}

/*
 * Closes what belongs to the process that started the job. Leaves open what the command inherits:
 * the locks of its GPUs.
 */
static void close_private(const int kept[], size_t count)
{
	struct rlimit files;
	int last = getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < 65536
	                   ? (int)files.rlim_cur
	                   : 65536;
	for (int each = STDERR_FILENO + 1; each < last; each += 1) {
		int flags = fcntl(each, F_GETFD);
		bool is_kept = flags < 0 || (flags & FD_CLOEXEC) == 0;
		for (size_t i = 0; i < count; i += 1)
			is_kept = is_kept || kept[i] == each;
		if (!is_kept)
			close(each);
	}
}

/* Returns what read(2) returned. */
static ssize_t read_output(struct keeper *self)
{
	static char piece[PIECE_BYTES];
	ssize_t length = read(self->output, piece, sizeof piece);
	if (length > 0)
		job_folder_keep(self->folder, piece, (size_t)length);
	return length;
}

static void on_end(struct keeper *self)
{
	struct signalfd_siginfo information;
	int status;
	if (read(self->signals, &information, sizeof information) < 0 ||
	    waitpid(self->command, &status, WNOHANG) != self->command)
		return;
	while (read_output(self) > 0)
		;
	job_folder_note_end(self->folder, status);
	self->command = 0;
}

/* Processes that the command leaves behind may go on printing, as they do after nohup(1). */
_Noreturn static void keep_output(struct keeper *self, int guest_nice)
{
	bool is_open = true, is_lowered = false;
	while (is_open || self->command != 0) {
		struct pollfd watched[] = {
			{.fd = is_open ? self->output : -1, .events = POLLIN},
			{.fd = self->signals, .events = POLLIN},
		};
		is_lowered = is_lowered || lower_session(guest_nice);
		if (poll(watched, 2, is_lowered ? -1 : LOWER_SESSION_MS) < 0)
			continue;
		if (watched[0].revents)
			is_open = read_output(self) != 0;
		if (watched[1].revents)
			on_end(self);
	}
	_exit(0);
}

static bool begin(struct keeper *self, const struct program *program, int report)
{
	sigset_t ends;
	int output[2];
	sigemptyset(&ends);
	sigaddset(&ends, SIGCHLD);
	self->signals = signalfd(-1, &ends, SFD_CLOEXEC);
	if (self->signals < 0 || pipe2(output, O_CLOEXEC) < 0)
		return false;
	self->output = output[0];
	self->command = fork();
	if (self->command == 0)
		start(program, output[1], report);
	close(output[1]);
	set_nonblocking(self->output);
	if (self->command < 0 || job_folder_note_start(self->folder, self->command))
		return self->command > 0;
	kill(self->command, SIGKILL);
	return false;
}

static void let_go_of_standard(void)
{
	int nowhere = open("/dev/null", O_RDWR);
	for (int each = 0; each <= STDERR_FILENO; each += 1)
		dup2(nowhere, each);
	close_descriptor(&nowhere);
}

/* In the new process. It blocks all signals, so that it outlives the command and can note its end. */
_Noreturn static void keep(struct job_folder *folder, struct program *program, int report)
{
	struct failure failure;
	struct keeper self = {.folder = folder};
	const int kept[] = {folder->descriptor, folder->output, report};
	sigset_t all;
	sigfillset(&all);
	close_private(kept, sizeof kept / sizeof kept[0]);
	setsid();
	sigprocmask(SIG_SETMASK, &all, &program->signals);
	signal(SIGCHLD, SIG_DFL);
	if (begin(&self, program, report)) {
		close(report);
		let_go_of_standard();
		keep_output(&self, program->guest_nice);
	}
	failure_set(&failure, FAILURE_SPAWN_FAILED, "%s: %s", program->arguments[0], strerror(errno));
	_exit(write(report, &failure, sizeof failure) < 0 ? 1 : 0);
}

_Noreturn static void tell_name(const struct job_folder *folder)
{
	if (dprintf(STDOUT_FILENO, "%s\n", folder->name) > 0)
		_exit(0);
	complain("job %s runs, but its name could not be printed: %s", folder->name, strerror(errno));
	_exit(1);
}

void run_detached(const struct command *command, struct failure *failure)
{
	char *const *arguments = command->arguments;
	struct job_folder folder;
	/* The files of the job are for its user alone, whatever the command's umask is. */
	struct program program = {arguments, command->guest_nice, .umask = umask(077)};
	int report[2];
	/* No file that is opened from now on may get the number of one that is closed. */
	fill_standard_descriptors();
	if (!job_folder_make(&folder, command->detached, arguments, failure))
		return;
	pid_t keeper = pipe2(report, O_CLOEXEC) < 0 ? -1 : fork();
	if (keeper == 0)
		keep(&folder, &program, report[1]);
	if (keeper > 0) {
		close(report[1]);
		if (read(report[0], failure, sizeof *failure) == 0)
			tell_name(&folder);
		/* It still notes in the folder how the command ended. */
		waitpid(keeper, NULL, 0);
	} else
		failure_set(failure, FAILURE_SPAWN_FAILED, "%s: %s", arguments[0], strerror(errno));
	job_folder_remove(&folder);
}
