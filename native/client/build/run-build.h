/* dsh-make and dsh-build: the modes in which the client runs a build tool with the build hook (native/hook). */
#ifndef DSH_RUN_BUILD_H
#define DSH_RUN_BUILD_H

/* Runs a build and exits with its status if argv[0] names dsh-make or dsh-build. Otherwise returns. */
void run_build_if_requested(char *argv[]);

#endif
