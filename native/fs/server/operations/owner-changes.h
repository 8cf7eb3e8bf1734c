/* The changes of owner and mode that accompany a request. */
#ifndef DSH_SERVER_OWNER_CHANGES_H
#define DSH_SERVER_OWNER_CHANGES_H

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

/*
 * The number of vacated names to remember. A replacement follows at once, so this only has to exceed the number of
 * concurrent editors.
 */
enum { VACATED_NAMES_MAX = 128 };

/* A filesystem's latest vacated names. `count` includes those that have been overwritten. */
struct vacated_names {
	struct vacated_name ring[VACATED_NAMES_MAX];
	size_t count;
};

/* Returns the mode for a new file in the open `directory`. A default ACL takes the place of the umask. */
mode_t apply_umask(const struct inode *directory, mode_t mode, mode_t mask);
/*
 * Gives a new file to the user who owns the requesting remote process, if the file server runs as the root user. That
 * user need not be root, because root's commands may switch users. `name` is the new file's name in the directory
 * `descriptor`, or is empty if `descriptor` refers to the file itself.
 */
void chown_to_creator(struct filesystem *fs, const struct request *request, int descriptor, const char *name);
/* Performs the chown(2) of a SETATTR, if any, but never stores a substitute ID. Returns 0 or an errno value. */
int set_owner(struct filesystem *fs, const struct request *request, const struct fuse_setattr_in *in);
/*
 * Tells the user, once per command, what dsh did to a file for lack of an ID map. `action` is a phrase such as
 * "kept the group of".
 */
void notify_about_ownership(const struct request *request, const struct inode *inode, const char *action);
/*
 * Clears the setuid and setgid bits of the request's open inode, whose content is about to change. The local
 * kernel does this itself, except for the root user.
 */
void clear_setid_bits(struct filesystem *fs, const struct request *request);
/*
 * Gives `inode`, if it is a new file, the group of the file whose name in `directory` it has just taken. `replaced`
 * is the file that it was renamed over, or NULL.
 */
void keep_replaced_group(struct filesystem *fs, const struct request *request, struct inode *inode,
                         const struct inode *directory, const char *name, const struct inode *replaced);
/* Records that a RENAME has moved `inode` away from `name` in the request's directory. */
void record_vacated_name(struct filesystem *fs, const struct request *request, const struct inode *inode,
                         const char *name);

#endif
