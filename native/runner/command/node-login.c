/* Rewrites the working directory and the environment of a command for dsh --no-mount and --sync. */
#include "node-login.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "environment.h"
#include "memory.h"

/*
 * The variables that come from the node's login, because the caller's values would name an account or
 * directories that this node lacks. dsh(1) has the same list.
 */
static char *const account_variables[] = {
	"HOME",   "USER",           "LOGNAME",         "SHELL",         "PATH",           "LD_LIBRARY_PATH",
	"TMPDIR", "XDG_CACHE_HOME", "XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_STATE_HOME", NULL,
};

/* Returns the length of the caller's home directory if it contains the working directory, and otherwise 0. */
static size_t measure_home_prefix(const struct command *command)
{
	const char *variable = find_same_variable(command->environment, "HOME");
	if (variable == NULL || strncmp(variable, "HOME=/", 6) != 0)
		return 0;
	const char *home = variable + strlen("HOME="), *directory = command->directory;
	size_t length = strlen(home);
	while (length > 0 && home[length - 1] == '/')
		length -= 1;
	bool is_inside = strncmp(directory, home, length) == 0 &&
	                 (directory[length] == '/' || directory[length] == '\0');
	return is_inside ? length : 0;
}

/* Moves a working directory below the caller's home to the node's home. Returns the new PWD entry. */
static char *translate_directory(struct command *command)
{
	const char *node_home = getenv("HOME");
	size_t prefix_length = node_home != NULL && node_home[0] == '/' ? measure_home_prefix(command) : 0;
	const char *start = prefix_length > 0 ? node_home : "", *rest = command->directory + prefix_length;
	char *pwd_variable = arena_allocate(&command->arena, 1, sizeof "PWD=" + strlen(start) + strlen(rest));
	sprintf(pwd_variable, "PWD=%s%s", start, rest);
	command->directory = pwd_variable + strlen("PWD=");
	return pwd_variable;
}

void adopt_node_login(struct command *command)
{
	char *pwd_variable = translate_directory(command);
	char **login = command->login_environment_count > 0 ? command->login_environment : environ;
	char **environment = arena_allocate(
		&command->arena, command->environment_count + count_strings(login) + 2, sizeof(char *));
	size_t count = 0;
	environment[count++] = pwd_variable;
	for (char **each = command->environment; *each != NULL; each += 1)
		if (find_same_variable(account_variables, *each) == NULL &&
		    !has_same_variable_name(*each, "PWD"))
			environment[count++] = *each;
	for (char **each = login; *each != NULL; each += 1)
		if (find_same_variable(environment, *each) == NULL)
			environment[count++] = *each;
	command->environment = environment;
	command->environment_count = count;
}
