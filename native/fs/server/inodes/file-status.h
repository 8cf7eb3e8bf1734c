/* Reads and compares the "status" of files: their struct statx. "Attributes" are the same data in FUSE's format. */
#ifndef DSH_SERVER_FILE_STATUS_H
#define DSH_SERVER_FILE_STATUS_H

#include <stdbool.h>
#include <sys/stat.h>

#include "kernel-abi.h"

/*
 * Calls statx(2) without following symlinks or triggering automounts. An empty `name` means `directory` itself.
 * Returns 0 or an errno value.
 */
int stat_file(int directory, const char *name, struct statx *status);
/* Reads a file's status like stat_file, with additional flags for statx(2). */
int stat_file_with_flags(int directory, const char *name, int flags, struct statx *status);
/* Returns the device number in `status`. */
dev_t device_of(const struct statx *status);
/* Returns true if both statuses describe the same file on the same mount. */
bool is_same_file(const struct statx *one, const struct statx *other);
/* Returns true if two timestamps are equal. */
bool is_same_time(const struct statx_timestamp *one, const struct statx_timestamp *other);
/* Returns true if neither the group nor others may read a file, or search a directory. */
bool is_owner_only(mode_t mode);
/*
 * Returns true for a regular file whose setuid or setgid bit a write would clear. The remote kernel would not
 * notice that, so it must not cache the attributes of such a file.
 */
bool has_setid_bits(const struct statx *status);
/* Returns the setuid and setgid bits that a write would clear. */
mode_t get_setid_bits(const struct statx *status);

#endif
