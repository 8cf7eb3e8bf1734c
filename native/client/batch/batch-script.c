/* Opens the files of a batch script, and executes its interpreter. */
#include "batch-script.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "diagnostic.h"
#include "environment.h"
#include "memory.h"

static void append_string(struct buffer *strings, const char *text)
{
	buffer_append(strings, text, strlen(text) + 1);
}

void describe_node(struct buffer *strings, const struct job_directory *directory)
{
	char text[PATH_MAX];
	append_string(strings, host_name());
	snprintf(text, sizeof text, "%u %u", getuid(), getgid());
	append_string(strings, text);
	append_string(strings, getcwd(text, sizeof text) != NULL ? text : "/");
	append_string(strings, directory->path);
	for (char **entry = environ; *entry != NULL; entry += 1)
		append_string(strings, *entry);
}

/* The part of a response that is yet to be decoded. A NUL follows its end. */
struct cursor {
	char *next, *end;
};

static char *take_string(struct cursor *cursor)
{
	char *text = cursor->next;
	cursor->next += text < cursor->end ? strlen(text) : 0;
	cursor->next += cursor->next < cursor->end;
	return text;
}

/* Takes a count and that many strings. The list has room for one more. */
static char **take_list(struct cursor *cursor)
{
	size_t count = strtoul(take_string(cursor), NULL, 10);
	char **list = allocate(count + 2, sizeof *list);
	for (size_t i = 0; i < count; i += 1)
		list[i] = take_string(cursor);
	return list;
}

struct attempt_plan decode_plan(struct buffer *strings)
{
	buffer_append(strings, "", 1);
	char *start = (char *)buffer_front(strings);
	struct cursor cursor = {start, start + buffer_length(strings) - 1};
	struct attempt_plan plan = {.grace_ms = strtoull(take_string(&cursor), NULL, 10)};
	plan.input = take_string(&cursor);
	plan.output = take_string(&cursor);
	plan.error = take_string(&cursor);
	plan.is_appended = *take_string(&cursor) != '\0';
	plan.arguments = take_list(&cursor);
	plan.environment = take_list(&cursor);
	plan.script = cursor.next;
	plan.script_length = (size_t)(cursor.end - cursor.next);
	return plan;
}

static void create_parents(const char *path)
{
	char *copy = copy_string(path);
	for (char *slash = copy; (slash = strchr(slash + (*slash != '\0'), '/')) != NULL; *slash = '/') {
		*slash = '\0';
		mkdir(copy, 0777);
	}
	free(copy);
}

static int open_output(const char *path, bool is_appended)
{
	/* Several tasks may write to one file. */
	int flags = O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | (is_appended ? 0 : O_TRUNC);
	int file = open(path, flags, 0666);
	if (file < 0 && errno == ENOENT) {
		create_parents(path);
		file = open(path, flags, 0666);
	}
	if (file < 0)
		fail_batch_job("open", path);
	return file;
}

void prepare_script(const struct attempt_plan *plan, const struct job_directory *directory, int streams[3])
{
	const char *path = locate_in_job_directory(directory, "script");
	FILE *file = fopen(path, "we");
	if (file == NULL || fwrite(plan->script, 1, plan->script_length, file) != plan->script_length ||
	    fchmod(fileno(file), S_IRWXU) < 0 || fclose(file) != 0)
		fail_batch_job("write", path);

	streams[STDOUT_FILENO] = open_output(plan->output, plan->is_appended);
	streams[STDIN_FILENO] = open(plan->input, O_RDONLY | O_CLOEXEC);
	if (streams[STDIN_FILENO] < 0)
		fail_batch_job("open", plan->input);
	streams[STDERR_FILENO] =
		*plan->error != '\0' ? open_output(plan->error, plan->is_appended) : streams[STDOUT_FILENO];
}

pid_t start_script(const struct attempt_plan *plan, const int streams[3], const sigset_t *signal_mask)
{
	pid_t child = fork();
	if (child < 0)
		fail_batch_job("start", plan->arguments[0]);
	if (child > 0)
		return child;

	char task_pid[48];
	snprintf(task_pid, sizeof task_pid, "SLURM_TASK_PID=%d", getpid());
	plan->environment[count_strings(plan->environment)] = task_pid;
	setsid();
	for (int stream = 0; stream < 3; stream += 1)
		dup2(streams[stream], stream);
	sigprocmask(SIG_SETMASK, signal_mask, NULL);
	/* The directory may be mounted with noexec, so the kernel cannot be left to read the #! line. */
	execve(plan->arguments[0], plan->arguments, plan->environment);
	if (errno == ENOENT)
		print_diagnostic("cannot run the script: %s does not exist; check its #! line",
		                 plan->arguments[0]);
	else
		print_diagnostic("cannot run the script: %s: %s", plan->arguments[0], strerror(errno));
	_exit(1);
}
