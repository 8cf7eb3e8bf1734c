/*
 * Identifies environment variables that belong to a host or a login session rather than to the command, such as
 * DISPLAY and socket paths. The client does not send these variables, and the command gets the remote node's
 * values instead. All other variables are sent, including PATH, so that the command finds the same programs as
 * on the local node.
 */
#ifndef DSH_HOST_VARIABLES_H
#define DSH_HOST_VARIABLES_H

#include <stdbool.h>

/* Returns whether `variable`, given as NAME or NAME=value, belongs to the host. */
bool is_host_variable(const char *variable);
/* Returns whether two environment variables, each given as NAME or NAME=value, have the same name. */
bool has_same_variable_name(const char *variable, const char *other);
/* Returns the first entry of a NULL-terminated list that has the same name as `variable`, or NULL. */
char *find_same_variable(char *const list[], const char *variable);
/* Returns whether `text` starts with an entry of a NULL-terminated list. */
bool has_any_prefix(const char *text, const char *const list[]);
/* Returns the host name in a static buffer, for use in messages. */
const char *host_name(void);

#endif
