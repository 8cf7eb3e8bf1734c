/* The file server's only child process. */
#ifndef DSH_SERVER_REMOTE_SHELL_H
#define DSH_SERVER_REMOTE_SHELL_H

/* Starts the remote shell. Returns a socket connected to its stdin and stdout, or -1 with errno set. */
int start_remote_shell(char *const argv[]);

#endif
