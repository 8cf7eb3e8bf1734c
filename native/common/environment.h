/* Looks up environment variables and the host name. */
#ifndef DSH_ENVIRONMENT_H
#define DSH_ENVIRONMENT_H

#include <stdbool.h>
#include <stddef.h>

/*
 * Returns whether `variable`, given as NAME or NAME=value, describes a login session (src/core/session-variables.ts).
 * The client does not send these variables, and the command gets the remote node's values instead.
 */
bool is_session_variable(const char *variable);
/* Returns whether two environment variables, each given as NAME or NAME=value, have the same name. */
bool has_same_variable_name(const char *variable, const char *other);
/* Returns the first entry of a NULL-terminated list that has the same name as `variable`, or NULL. */
char *find_same_variable(char *const list[], const char *variable);
/* Returns whether `text` starts with an entry of a NULL-terminated list. */
bool has_any_prefix(const char *text, const char *const list[]);
/* Returns the host name in a static buffer, for use in messages. */
const char *host_name(void);

/* Returns the length of a NULL-terminated array. A NULL array is empty. The build hook needs this inline. */
static inline size_t count_strings(char *const strings[])
{
	size_t count = 0;
	while (strings != NULL && strings[count] != NULL)
		count += 1;
	return count;
}

#endif
