/*
 * time-process ROUNDS :N COMMAND... [:N COMMAND...]...
 *
 * Runs the commands interleaved for ROUNDS rounds, so that unrelated load affects them equally. A command that
 * follows :N runs in every Nth round. Prints one line per run: the command's index from 0, the nanoseconds from
 * just before the spawn to just after waitpid returns, and the wait status.
 *
 * This is in C because Node's spawn costs about 2 ms, as much as the commands being measured. posix_spawn
 * shares this small program's memory until exec, so it adds almost nothing.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define COMMANDS_MAX 32

extern char **environ;

struct command {
	long round_interval; /* The N of :N, which runs the command in every Nth round. */
	char **argv;
};

static void fail(const char *what, const char *why)
{
	fprintf(stderr, "time-process: %s: %s\n", what, why);
	exit(2);
}

static long long now_ns(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1000000000LL + now.tv_nsec;
}

/* Returns N if `argument` has the form :N, or else 0. */
static long parse_round_interval(const char *argument)
{
	char *end;
	if (argument[0] != ':' || argument[1] == '\0')
		return 0;
	long round_interval = strtol(argument + 1, &end, 10);
	return *end == '\0' && round_interval > 0 ? round_interval : 0;
}

/* Splits argv into commands by replacing each :N with NULL. Returns the number of commands. */
static int split_commands(char **argv, struct command *commands)
{
	int count = 0;
	for (; *argv; argv++) {
		long round_interval = parse_round_interval(*argv);
		if (round_interval == 0 && count == 0)
			fail(*argv, "expected :N before a command");
		if (round_interval == 0)
			continue;
		if (count == COMMANDS_MAX)
			fail(*argv, "too many commands");
		*argv = NULL;
		commands[count++] = (struct command){round_interval, argv + 1};
	}
	for (int i = 0; i < count; i++)
		if (!commands[i].argv[0])
			fail("a command", "expected a program name");
	return count;
}

static void time_command(int command_index, char **argv, posix_spawn_file_actions_t *actions)
{
	pid_t pid;
	int status;
	long long start = now_ns();
	int error = posix_spawnp(&pid, argv[0], actions, NULL, argv, environ);
	if (error)
		fail(argv[0], strerror(error));
	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			fail("waitpid", strerror(errno));
	printf("%d %lld %d\n", command_index, now_ns() - start, status);
}

int main(int argc, char **argv)
{
	struct command commands[COMMANDS_MAX];
	long rounds = argc > 2 ? strtol(argv[1], NULL, 10) : 0;
	if (rounds < 1)
		fail("usage", "time-process ROUNDS :N COMMAND...");
	int count = split_commands(argv + 2, commands);

	posix_spawn_file_actions_t actions;
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0);
	posix_spawn_file_actions_addopen(&actions, 1, "/dev/null", O_WRONLY, 0);
	for (long round = 0; round < rounds; round++)
		for (int i = 0; i < count; i++)
			if (round % commands[i].round_interval == 0)
				time_command(i, commands[i].argv, &actions);
	return 0;
}
