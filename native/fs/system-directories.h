/*
 * Directories with programs, libraries and settings, by their names in the root directory. A node may change nothing in
 * them, except in /var/tmp and where the caller works.
 */
#ifndef DSH_SYSTEM_DIRECTORIES_H
#define DSH_SYSTEM_DIRECTORIES_H

#include <stddef.h>

static const char *const system_directories[] = {
	"bin", "boot", "etc",  "gnu",  "lib", "lib32", "lib64", "libx32",
	"nix", "opt",  "sbin", "snap", "usr", "var",   NULL,
};

#endif
