/* The backups of a journal (commands/journal.h). */
#ifndef DSH_SERVER_JOURNAL_BACKUPS_H
#define DSH_SERVER_JOURNAL_BACKUPS_H

#include "server/commands/journal.h"
#include "server/runtime/filesystem.h"

/* Copies a file that is about to change. Returns NULL if it needs no backup, or cannot have one. */
struct backup *read_backup(struct filesystem *fs, struct journal *journal, const struct statx *status,
                           const char *path);

#endif
