/* What the rules of the export policy say about a path. */
#ifndef DSH_SERVER_PATH_ACCESS_H
#define DSH_SERVER_PATH_ACCESS_H

#include "path-rules.h"
#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/* The state of the policy, which all threads share. */
struct export_policy {
	pthread_mutex_t lock;
	struct path_rules rules;
};

/* Why the files of one filesystem are accessible although a rule restricts them. */
struct grants {
	/* The `grant_tags` of all inodes, and those whose rules have been removed since (policy-control.c). */
	_Atomic uint64_t tags;
	_Atomic uint64_t revoked_tags;
	/* The owner-only files and FIFOs that the remote node has created and its kernel has forgotten. */
	struct map created_files;
};

/* What the policy permits for one file. */
struct access {
	struct rule_match match;
	/* True if --allow covers the file. */
	bool is_allowed;
	/* True if owner-only files are protected at this path. */
	bool is_guarded;
	/* True if the file is protected as an owner-only file, or would be without --allow. */
	bool is_private;
	/* True if a rule forbids reading or changing the file, or would without --allow. */
	bool is_unreadable;
	bool is_unchangeable;
	/* The tags of the rules whose removal could make the file unreadable. */
	uint64_t grant_tags;
	/* The class of the path, which decides what root may do there. */
	enum area { AREA_OTHER, AREA_SYSTEM, AREA_WORKING } area;
};

/* Returns true if `path` is a system directory or lies in one, other than in /var/tmp. */
bool is_system_path(const char *path);
/* Remembers who created an inode that is about to be freed, if that may matter later. */
void remember_creation(struct grants *grants, const struct inode *inode);
/* Returns true if the remote node has created the file. */
bool is_created_remotely(const struct filesystem *fs, const struct statx *status);
/* Evaluates the rules for a path. `status` is NULL if no file is there, or if only the path matters. */
struct access find_access(struct filesystem *fs, const char *path, const struct statx *status);

#endif
