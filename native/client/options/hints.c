/* Runs the hidden commands of dshctl. If that fails, an error is reported without a hint. */
#include "hints.h"

#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "descriptors.h"
#include "installation.h"
#include "memory.h"

const char *find_hint(const char *mistake, char *const arguments[])
{
	static char hint[MESSAGE_BYTES_MAX];
	int ends[2];
	if (pipe(ends) < 0)
		return NULL;
	pid_t child = fork();
	if (child == 0) {
		dup2(ends[1], STDOUT_FILENO);
		close_descriptors_except((int[]){STDOUT_FILENO}, 1);
		open_missing_standard_descriptors();
		exec_script("dshctl.cjs",
		            prepend_arguments((char *[]){"__hint", "--", (char *)mistake}, 3, arguments));
	}
	close(ends[1]);
	ssize_t length = read(ends[0], hint, sizeof hint - 1);
	close(ends[0]);
	if (child > 0)
		waitpid(child, NULL, 0);
	hint[length > 0 ? length : 0] = '\0';
	return length > 0 ? hint : NULL;
}

void add_not_found_hint(char *const command[], struct outcome *outcome)
{
	/* Scripts probe for programs with `NAME --version`, and should not have to wait for Node.js. */
	bool is_probe = command[1] != NULL && strcmp(command[1], "--version") == 0;
	if (outcome->kind != OUTCOME_NOT_STARTED || outcome->value != FAILURE_NOT_FOUND || is_probe)
		return;
	const char *hint = find_hint("not-found", command);
	if (hint != NULL)
		strncat(outcome->message, hint, sizeof outcome->message - 1 - strlen(outcome->message));
}
