/* The modes of dsh-transport that run on the remote node. */
#ifndef DSH_REMOTE_H
#define DSH_REMOTE_H

#include <stdbool.h>

/* The request that makes standard input and output the remote end's connection, until it is replaced or lost. */
#define ATTACH_REQUEST "attach"
/* The request that makes the remote end exit. */
#define STOP_REQUEST "stop"

/* Forks the remote end, whose streams run the program `dshexec`. Returns false after printing an error. */
bool start_remote_end(const char *id, const char *dshexec);
/*
 * Sends a request, and waits until the remote end is done with it or sshd has gone. Returns EXIT_LOST if the remote
 * end has exited, and otherwise another exit status.
 */
int run_remote_request(const char *id, const char *text);

#endif
