/*
 * The system directories, which hold programs, libraries and configuration. The export policy makes them
 * read-only, except for /var/tmp and the caller's working directories.
 */
#ifndef DSH_SYSTEM_DIRECTORIES_H
#define DSH_SYSTEM_DIRECTORIES_H

#include <stddef.h>

/* Names in the root directory, terminated by NULL. */
static const char *const system_directories[] = {
	"bin", "boot", "etc",  "gnu",  "lib", "lib32", "lib64", "libx32",
	"nix", "opt",  "sbin", "snap", "usr", "var",   NULL,
};

/*
 * Those that hold only installed software. Commands reach them through a system mount (node/kernel/connections.h), which
 * is faster, but gives each file a second identity and keeps its locks on the node.
 */
static const char *const program_directories[] = {
	"bin", "gnu", "lib", "lib32", "lib64", "libx32", "nix", "sbin", "snap", "usr", NULL,
};

#endif
