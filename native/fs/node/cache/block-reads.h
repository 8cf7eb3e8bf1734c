/* Reads of file content through the manifests (manifests.h). */
#ifndef DSH_BLOCK_READS_H
#define DSH_BLOCK_READS_H

#include <sys/uio.h>

#include "block-fetches.h"

/* What has become of a READ: its data is ready, it waits in the manifest for a fetch, or it must be forwarded. */
enum read_result { READ_READY, READ_WAITING, READ_UNCACHED };

/* Records a new READ, and returns the file's manifest. Returns NULL if the request must be forwarded. */
struct manifest *begin_block_read(struct manifests *manifests, const struct fuse_in_header *header);
/* Returns on whose behalf a READ fetches blocks. */
struct reader get_reader(const struct waiting_read *read);
/*
 * Serves a READ from blocks, or makes it wait for a fetch. `is_volatile` is true if the file is likely to change.
 * READ_READY sets `data`, which is valid until the next call.
 */
enum read_result read_from_blocks(struct manifests *manifests, struct manifest *manifest,
                                  struct waiting_read read, bool is_volatile, struct iovec *data);
/* Returns true if a MESSAGE_HASHES or MESSAGE_BLOCK has the length that its body declares. */
bool has_valid_blocks(const struct message *message, const struct file_blocks *body);
/* Handles such a message. Returns its manifest, whose waiting READs must be retried, or NULL if it is outdated. */
struct manifest *receive_blocks(struct manifests *manifests, const struct message *message,
                                const struct file_blocks *body);

#endif
