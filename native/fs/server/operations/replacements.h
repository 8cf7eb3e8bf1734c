/* Preserves the group of a file that an editor replaces. */
#ifndef DSH_SERVER_REPLACEMENTS_H
#define DSH_SERVER_REPLACEMENTS_H

#include "request.h"

/* A file's real owner, group and mode, and the mode that the remote kernel was shown. */
struct ownership {
	uint32_t user;
	uint32_t group;
	uint16_t mode;
	uint16_t shown_mode;
};

/* A name from which a command has renamed a file, and which a replacement may take. */
struct vacated_name {
	uint32_t command;
	/* The directory's nodeid, or 0 once the name has been taken. */
	uint64_t directory;
	char name[NAME_MAX + 1];
	struct ownership ownership;
};

/* A replacement follows at once, so this only has to exceed the number of concurrent editors. */
enum { VACATED_NAMES_MAX = 128 };

/* A filesystem's latest vacated names. `count` includes those that have been overwritten. */
struct vacated_names {
	struct vacated_name ring[VACATED_NAMES_MAX];
	size_t count;
};

/*
 * If `inode` is a new file, gives it the group of the file whose name in `directory` it has just taken. `replaced`
 * is the file that it was renamed over, or NULL.
 */
void keep_replaced_group(struct filesystem *fs, const struct request *request, struct inode *inode,
                         const struct inode *directory, const char *name, const struct inode *replaced);
/* Records that a RENAME has moved `inode` away from `name` in the request's directory. */
void record_vacated_name(struct filesystem *fs, const struct request *request, const struct inode *inode,
                         const char *name);

#endif
