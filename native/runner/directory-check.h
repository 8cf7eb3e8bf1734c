/*
 * Whether directories of this node are the caller's own, and not others of the same name.
 *
 * The agent proves that once for each connection: it makes a file with a random name, and asks for it here
 * (src/agent/filesystem/shared-filesystems.ts). Each command names the proof on which it relies.
 */
#ifndef DSH_DIRECTORY_CHECK_H
#define DSH_DIRECTORY_CHECK_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Prints the device and inode of the directory `arguments[0]`. With the name of a file in it, that file must be
 * there. It is removed, so that a command that starts then does not see it.
 *
 * If that name is empty, also prints the machine's kind, the boot id, the directories of which commands use the
 * node's own, and the mounts. Returns an exit status.
 */
int describe_directory(char *const arguments[]);

/*
 * Proofs are numbered. After a mount or unmount here, a path may lead to another file system, so older proofs
 * are no longer valid.
 */
struct proofs {
	int mounts;
	uint64_t newest;
	/* Proofs with a lower number are out of date. */
	uint64_t least;
};

void proofs_open(struct proofs *proofs);
bool is_proof_valid(struct proofs *proofs, uint64_t proof);

#endif
