/* The rules that keep a recipe command on the local node, because its result could differ on another. */
#ifndef DSH_LOCAL_RULES_H
#define DSH_LOCAL_RULES_H

/*
 * Returns why a command must run locally, as one of the reasons in src/core/wire/build-log.ts, or NULL. It examines
 * the command's words, its scripts and response files, and this process's environment and descriptors.
 */
const char *find_local_reason(char *const argv[]);

#endif
