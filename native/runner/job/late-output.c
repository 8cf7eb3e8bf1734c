/* Discards the output of daemons. */
#include "late-output.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "descriptors.h"

static bool has_writer(int descriptor)
{
	struct pollfd watched = {.fd = descriptor};
	return descriptor >= 0 && poll(&watched, 1, 0) == 0;
}

int late_output_retain(const struct source *output)
{
	bool is_pipe = !output->is_terminal && !output->is_shared_file;
	return is_pipe && has_writer(output->descriptor) ? duplicate_above_stderr(output->descriptor) : -1;
}

/* Executes cat, which keeps nothing of the runner or its login, because the daemon may outlive both. */
_Noreturn static void exec_reader(int pipe_end)
{
	int retained[] = {STDIN_FILENO};
	dup2(pipe_end, STDIN_FILENO);
	close_descriptors_except(retained, 1);
	if (setsid() > 0 && chdir("/") == 0 && open_missing_standard_descriptors() &&
	    fcntl(STDIN_FILENO, F_SETFL, 0) == 0)
		execlp("cat", "cat", NULL);
	_exit(1);
}

void late_output_discard(int *descriptor)
{
	if (has_writer(*descriptor) && fork() == 0)
		exec_reader(*descriptor);
	close_descriptor(descriptor);
}
