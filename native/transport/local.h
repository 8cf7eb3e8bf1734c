/* The modes of dsh-transport that run on the local node. */
#ifndef DSH_LOCAL_H
#define DSH_LOCAL_H

/* Runs the local end, whose channel is the socket on descriptor 3. Prints a line once it is ready. Returns an exit status. */
int run_local_end(const char *id);
/* Executes a remote shell, whose input and output become the connection once the remote end responds. */
int exec_login(const char *id, char *const argv[]);
/* Connects the socket on standard input to a new `dshexec ARGUMENTS` on the node. Returns an exit status. */
int request_stream(const char *id, const char *arguments);

#endif
