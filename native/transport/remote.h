/* The modes of dsh-transport that run on the remote node. */
#ifndef DSH_REMOTE_H
#define DSH_REMOTE_H

#include <stdbool.h>

/* Forks the remote end, whose streams run the program `dshexec`. Returns false after printing an error. */
bool start_remote_end(const char *id, const char *dshexec);
/*
 * Makes standard input and output the remote end's connection, and waits until it is replaced or lost. Returns
 * EXIT_LOST if the remote end has exited, and otherwise another exit status.
 */
int attach_login(const char *id);
/* Makes the remote end exit, if it still runs. Returns EXIT_LOST once it is gone. */
int stop_remote_end(const char *id);

#endif
