/* Splits a recipe command into arguments by the same rules as GNU make. */
#include "simple-command.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "memory.h"
#include "program.h"

static const char blanks[] = " \t";
static const char continuation[] = "\\\n";
static const char shell_syntax[] = "\n!\"#$&()*;<>?[]^`{|}~";

static const char *skip_blanks(const char *at)
{
	at += strspn(at, blanks);
	while (strncmp(at, continuation, 2) == 0)
		at += 2 + strspn(at + 2, blanks);
	return at;
}

/* Copies one argument without its quotes. Returns the text after it, or NULL if only a shell can parse it. */
static const char *parse_argument(const char *at, char *argument)
{
	bool is_quoted = false;
	for (; *at != '\0' && (is_quoted || strchr(blanks, *at) == NULL); at += 1) {
		if (*at == '\'')
			is_quoted = !is_quoted;
		else if (is_quoted)
			*argument++ = *at;
		else if (strchr(shell_syntax, *at) != NULL)
			return NULL;
		else if (*at != '\\')
			*argument++ = *at;
		else if (at[1] != '\0' && *++at != '\n')
			*argument++ = *at;
	}
	*argument = '\0';
	return is_quoted ? NULL : at;
}

/*
 * Returns whether `make` would execute `name` as a program. `make` passes variable assignments and some
 * builtins to the shell instead. Of those builtins, only `test` behaves differently from the program of the
 * same name.
 */
static bool is_external_program(const char *name)
{
	return strchr(name, '=') == NULL && strcmp(name, "test") != 0 && program_exists(name);
}

char **split_simple_command(const char *command)
{
	char **argv = allocate(strlen(command) / 2 + 2, sizeof(char *));
	char *text = allocate(strlen(command) + 1, 1), *argument = text;
	size_t count = 0;
	while (command != NULL && *(command = skip_blanks(command)) != '\0') {
		argv[count++] = argument;
		command = parse_argument(command, argument);
		argument += strlen(argument) + 1;
	}
	if (command != NULL && count > 0 && is_external_program(argv[0]))
		return argv;
	free(text);
	free(argv);
	return NULL;
}
