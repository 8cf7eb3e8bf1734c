/* Stores the runtime history as a direct-mapped table in a file of fixed size. */
#include "history-table.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "options/option-values.h"
#include "private-directory.h"

enum {
	/* Builds have their own part, so that thousands of one-time commands cannot evict their entries. */
	BUILD_ENTRY_COUNT = 8192,
	COMMAND_ENTRY_COUNT = 16384,
	TABLE_BYTES = (BUILD_ENTRY_COUNT + COMMAND_ENTRY_COUNT) * sizeof(struct history_entry),
};

/* Under a low `ulimit -f`, a write would kill the client with SIGXFSZ. */
static bool may_write(void)
{
	struct rlimit size;
	return getrlimit(RLIMIT_FSIZE, &size) == 0 && size.rlim_cur >= TABLE_BYTES;
}

/* Allocates the whole table, so that it keeps working when the disk fills up. */
static bool allocate_table(int file)
{
	if (!may_write())
		return false;
	if (fallocate(file, 0, 0, TABLE_BYTES) == 0)
		return true;
	/* Free a partial allocation. */
	bool is_supported = errno != EOPNOTSUPP;
	return ftruncate(file, is_supported ? 0 : TABLE_BYTES) == 0 && !is_supported;
}

static bool read_entry(struct history *history)
{
	struct history_entry entry = {0};
	uint32_t check = history->entry.check;
	int file = open(history->path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (file < 0)
		return false;
	bool is_usable =
		pread(file, &entry, sizeof entry, history->offset) == sizeof entry || allocate_table(file);
	close(file);
	bool is_found = entry.check == check && entry.state != HISTORY_EMPTY;
	history->entry =
		is_found ? entry : (struct history_entry){.check = check, .first_trips = TRIPS_UNKNOWN};
	return is_usable;
}

static bool open_persistent_table(struct history *history)
{
	struct private_directory directory;
	/* Inside a remote command, the directory is the caller's, and the export policy protects it. */
	if (access("/.dsh/node", F_OK) == 0)
		return false;
	int descriptor = open_private_directory(&directory, PRIVATE_PERSISTENT, NULL, PRIVATE_CREATE);
	if (descriptor < 0)
		return false;
	close(descriptor);
	snprintf(history->path, sizeof history->path, "%.64s/history", directory.path);
	return read_entry(history);
}

static bool open_table_beside_socket(struct history *history)
{
	struct outcome ignored;
	struct stat status;
	char socket_path[SOCKET_PATH_BYTES];
	if (!find_agent_socket(socket_path, &ignored))
		return false;
	/* Leave nothing behind if DSH_AGENT names some other file by mistake. */
	if (!history->is_build && lstat(socket_path, &status) == 0 && !S_ISSOCK(status.st_mode))
		return false;
	snprintf(history->path, sizeof history->path, "%s.history", socket_path);
	return read_entry(history);
}

bool history_open(struct history *history, uint64_t key, bool is_build)
{
	uint64_t index = is_build ? key % BUILD_ENTRY_COUNT : BUILD_ENTRY_COUNT + key % COMMAND_ENTRY_COUNT;
	*history = (struct history){
		.offset = (off_t)(index * sizeof history->entry),
		.is_build = is_build,
		.entry.check = (uint32_t)(key >> 32),
	};
	/* A separate agent has a separate history. */
	bool is_open = (getenv_nonempty("DSH_AGENT") == NULL && open_persistent_table(history)) ||
	               open_table_beside_socket(history);
	if (!is_open)
		history->path[0] = '\0';
	return is_open;
}

void history_reload(struct history *history)
{
	read_entry(history);
}

void history_write(const struct history *history)
{
	int file = may_write() ? open(history->path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC) : -1;
	if (file < 0)
		return;
	if (pwrite(file, &history->entry, sizeof history->entry, history->offset) < 0)
		errno = 0;
	close(file);
}
