/*
 * `dsh-files serve`: the file server. It performs the remote kernel's requests, and invalidates that kernel's
 * caches when files change. There is one file server for each remote mount namespace.
 */
#ifndef DSH_SERVER_SERVE_H
#define DSH_SERVER_SERVE_H

#include <stdbool.h>

/*
 * Runs the file server, and exits the process when the agent or the remote node disconnects. `argv` is the home
 * directory, followed by the remote shell command that starts `dsh-files mount`. Returns an exit status only if
 * setup fails.
 */
int run_server(char *const argv[], bool is_for_recipes);

#endif
