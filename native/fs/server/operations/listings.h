/* Fills the remote node's directory cache. */
#ifndef DSH_SERVER_LISTINGS_H
#define DSH_SERVER_LISTINGS_H

#include "request.h"
#include "wire/wire.h"

/*
 * Why and how fully a directory is listed. A listing ahead is speculative (count_listable_names). A sparse listing
 * has only the names of regular files.
 */
enum listing_kind { LIST_ON_DEMAND, LIST_AHEAD, LIST_AHEAD_SPARSELY };

/* Returns true if the node holds the directory's listing for the mount of the current request. */
bool is_listed(const struct filesystem *fs, const struct inode *directory);
/* Handles OPCODE_LIST. */
int do_list(struct filesystem *fs, struct request *request, const struct list_in *in);
/*
 * Sends a directory's listing for the mount of the current request. Returns false if the directory has more than
 * `names_max` names or than the budget allows, cannot be read, or cannot be watched.
 */
bool send_listing(struct filesystem *fs, struct inode *directory, size_t names_max, enum listing_kind kind);
/* Returns true if the node's listing is sparse, and has the name but no lookup response for it. */
bool is_listed_by_name_only(const struct filesystem *fs, const struct inode *directory, const char *name);
/* Sends the lookup response for such a name. */
void add_to_listing(struct filesystem *fs, struct inode *directory, const char *name);

#endif
