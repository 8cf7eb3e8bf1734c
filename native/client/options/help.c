/* Prints the help of the client's three names. */
#include "help.h"

#include <errno.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "diagnostic.h"
#include "help.generated.h"

/* Runs `make --help`. Failure is ignored, because dsh's part of the help is useful even if make is not installed. */
static void print_make_help(void)
{
	pid_t make;
	if (posix_spawnp(&make, "make", NULL, NULL, (char *[]){"make", "--help", NULL}, environ) == 0)
		waitpid(make, NULL, 0);
}

_Noreturn static void print_and_exit(const char *text)
{
	if (fputs(text, stdout) >= 0 && fflush(stdout) == 0)
		exit(0);
	print_diagnostic("cannot write to standard output: %s", strerror(errno));
	exit(1);
}

void print_help(const char *program)
{
	if (strcmp(program, "dsh-make") == 0) {
		print_make_help();
		print_and_exit(MAKE_HELP);
	}
	print_and_exit(strcmp(program, "dsh") == 0 ? DSH_HELP : BUILD_HELP);
}

void print_short_help(void)
{
	print_and_exit(SHORT_HELP);
}
