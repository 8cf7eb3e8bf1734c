/* Saves written files (written-files.h) in the disk cache. */
#ifndef DSH_WRITTEN_BLOCKS_H
#define DSH_WRITTEN_BLOCKS_H

#include "written-files.h"

/* Passes some blocks of closed files to the disk cache. Returns the poll(2) timeout until the next call. */
int save_written_files(struct written_files *files);
/* Passes the remaining blocks at once, up to a limit. */
void save_before_exit(struct written_files *files);

#endif
