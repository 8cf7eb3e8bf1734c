/* The sandbox, which limits what a remote node could gain from a bug in the file server. */
#ifndef DSH_SANDBOX_H
#define DSH_SANDBOX_H

/*
 * Confines this process with Landlock and seccomp, as far as the kernel supports them. Call it after the remote
 * shell has started, which must stay unconfined, and before any thread starts.
 */
void enter_sandbox(void);

#endif
