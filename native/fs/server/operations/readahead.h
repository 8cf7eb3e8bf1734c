/* Predicts which files of a directory are read next. */
#ifndef DSH_SERVER_READAHEAD_H
#define DSH_SERVER_READAHEAD_H

#include "server/inodes/inode.h"
#include "server/runtime/filesystem.h"

/* The window with which a command last read a directory to its end, or 0 after other access. */
struct readahead {
	unsigned window;
	uint32_t command;
};

/* Pushes the files that may be read after `inode`. `has_content` says that the node has asked for its content too. */
void push_readahead(struct filesystem *fs, const struct inode *inode, uint32_t command, bool has_content);

#endif
