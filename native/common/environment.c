/* Matches environment variables by name. */
#include "environment.h"

#include <string.h>
#include <unistd.h>

#include "constants.generated.h"

enum { HOST_NAME_BYTES = 256 };

static size_t name_length(const char *variable)
{
	return strcspn(variable, "=");
}

bool has_same_variable_name(const char *variable, const char *other)
{
	size_t length = name_length(variable);
	return length == name_length(other) && memcmp(variable, other, length) == 0;
}

char *find_same_variable(char *const list[], const char *variable)
{
	while (*list != NULL && !has_same_variable_name(*list, variable))
		list += 1;
	return *list;
}

bool has_any_prefix(const char *text, const char *const list[])
{
	while (*list != NULL && strncmp(text, *list, strlen(*list)) != 0)
		list += 1;
	return *list != NULL;
}

bool is_session_variable(const char *variable)
{
	return find_same_variable(session_variables, variable) != NULL;
}

const char *host_name(void)
{
	static char name[HOST_NAME_BYTES];
	gethostname(name, sizeof name - 1);
	return name;
}
