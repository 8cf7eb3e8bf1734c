/* Fetches: the node's requests for hashes and blocks (manifests.h). */
#ifndef DSH_BLOCK_FETCHES_H
#define DSH_BLOCK_FETCHES_H

#include "manifests.h"

/* The command and the kind of mount on whose behalf a fetch is made. */
struct reader {
	/* The command's ID, as in MESSAGE_REQUEST. */
	uint32_t command;
	/* The kind of mount: SYSTEM_MOUNT_BIT for a system mount, otherwise 0. */
	uint64_t system_bit;
};

/* Returns where the latest outcome of the reader's files is kept. */
enum outcome *find_outcome(struct manifests *manifests, struct reader reader);
/* Returns true if a fetch asks for the block's content, or for its hash if that is unknown. */
bool is_being_fetched(const struct manifest *manifest, uint64_t index);
/* Starts a fetch for a READ that needs the blocks from `first` up to `end`, and lacks the first. */
void fetch_on_demand(struct manifests *manifests, struct manifest *manifest, struct reader reader,
                     uint64_t first, uint64_t end);
/* Requests the hashes and the missing blocks that are ahead of a sequential reader. */
void fetch_ahead(struct manifests *manifests, struct manifest *manifest, struct reader reader);
/* Requests the missing blocks of a file that the file server has pushed, if it is small. */
void fetch_pushed_file(struct manifests *manifests, struct manifest *manifest, struct reader reader);
/* Handles the response to a fetch. Returns its manifest, whose waiting READs must be retried, or NULL. */
struct manifest *finish_fetch(struct manifests *manifests, const struct fuse_out_header *response);

#endif
