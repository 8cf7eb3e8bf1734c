/*
 * Lets only one machine at a time use a database whose processes coordinate through a shared mapping, because
 * mappings are not coherent between machines.
 *
 * Each process that uses such a database holds a shared lock on one byte of the mapped file, the "attach byte".
 * For its node, the file server holds that byte exclusively, as a "gate". That keeps out other nodes and local
 * processes alike. The node's own locks on the byte are moved to another offset, where they meet only each other.
 */
#include "database-locks.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clock.h"
#include "memory.h"
#include "server/cache/invalidation.h"
#include "server/coherence/other-writers.h"
#include "server/inodes/inode-table.h"
#include "server/tree/descriptor-cache.h"

enum {
	/* How long a wait must last to get a message. */
	NOTICE_DELAY_MS = 1000,
	/*
	 * The longest wait for a database. It is bounded, because the other machine may itself be waiting for this
	 * command.
	 */
	WAIT_SECONDS_MAX = 30,
};

/* Where the node's own locks on an attach byte go. */
static const off_t moved_byte = (off_t)1 << 62;

/* The known kinds of mapped file. Without the suffix, the path is that of the database. */
static const struct database_kind {
	const char *suffix;
	off_t attach_byte;
} kinds[] = {
	/* SQLite in WAL mode. */
	{"-shm", 128},
	/* LMDB. */
	{"/lock.mdb", 0},
	{"-lock", 0},
};

struct gate {
	struct gate *next;
	uint64_t nodeid;
	off_t attach_byte;
	int descriptor;
	/* The command that attached last. */
	struct command *command;
	/* When to tell that command that it keeps another machine out: 0 at first, and NEVER once it has been told. */
	int64_t notice_ms;
	char database[];
};

static struct gate *find_gate(const struct filesystem *fs, const struct inode *inode)
{
	struct gate *gate = fs->gates;
	while (gate != NULL && gate->nodeid != inode->nodeid)
		gate = gate->next;
	return gate;
}

/* Returns true and writes the database's path if `byte` is the file's attach byte. */
static bool identify_database(const struct inode *inode, off_t byte, char path[PATH_MAX])
{
	for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i += 1) {
		if (kinds[i].attach_byte != byte || !inode_path(inode, path))
			continue;
		size_t length = strlen(path), suffix_length = strlen(kinds[i].suffix);
		if (length >= suffix_length && strcmp(path + length - suffix_length, kinds[i].suffix) == 0) {
			path[length - suffix_length] = '\0';
			return true;
		}
	}
	return false;
}

/* Returns 0 if no other descriptor has locked the byte, EBUSY if one has, or another errno value. */
static int test_byte(int descriptor, off_t byte)
{
	struct flock range = {.l_type = F_WRLCK, .l_start = byte, .l_len = 1};
	if (fcntl(descriptor, F_OFD_GETLK, &range) < 0)
		return errno;
	return range.l_type == F_UNLCK ? 0 : EBUSY;
}

/*
 * Invalidates a database's mapped file, and the unwatched files beside it. The previous machine's changes to the
 * mapped file caused no events, and neither did any on NFS.
 */
static void invalidate_database(struct filesystem *fs, struct inode *inode)
{
	invalidate_inode(fs, inode);
	const struct dentry *first =
		inode->dentries.first == NULL ? NULL : inode->dentries.first->directory->children.first;
	for (const struct dentry *each = first; each != NULL; each = each->siblings.next)
		if (each->inode != NULL && each->inode->watch.id < 0 && S_ISREG(each->inode->status.stx_mode))
			invalidate_inode(fs, each->inode);
}

static int add_gate(struct filesystem *fs, struct inode *inode, off_t byte, const char *database)
{
	int descriptor = open_contents(fs, inode, O_RDWR);
	if (descriptor < 0)
		return errno;
	if (fcntl(descriptor, F_OFD_SETLK, &(struct flock){.l_type = F_WRLCK, .l_start = byte, .l_len = 1}) <
	    0) {
		int error = errno == EAGAIN ? EBUSY : errno;
		close(descriptor);
		return error;
	}
	struct gate *gate = allocate(1, sizeof *gate + strlen(database) + 1);
	*gate = (struct gate){fs->gates, inode->nodeid, byte, descriptor, NULL, 0};
	strcpy(gate->database, database);
	fs->gates = gate;
	fs->descriptors->lock_count += 1;
	inode->watch.is_opened_by_other = false;
	invalidate_database(fs, inode);
	return 0;
}

int pass_database_gate(struct filesystem *fs, struct inode *inode, int descriptor, struct flock *range,
                       struct command *command)
{
	char database[PATH_MAX];
	struct gate *gate = find_gate(fs, inode);
	if (range->l_len != 1 || (gate != NULL && range->l_start != gate->attach_byte))
		return 0;
	if (gate == NULL) {
		if (range->l_type == F_UNLCK || !identify_database(inode, range->l_start, database))
			return 0;
		int error = test_byte(descriptor, range->l_start);
		if (error != 0 || command == NULL ||
		    (error = add_gate(fs, inode, range->l_start, database)) != 0)
			return error;
		gate = fs->gates;
	}
	range->l_start = moved_byte;
	if (command != NULL) {
		command->reference_count += 1;
		release_command(gate->command);
		gate->command = command;
	}
	return 0;
}

void release_unused_gates(struct filesystem *fs)
{
	for (struct gate **link = &fs->gates, *gate; (gate = *link) != NULL;) {
		if (test_byte(gate->descriptor, moved_byte) != 0) {
			link = &gate->next;
			continue;
		}
		*link = gate->next;
		close(gate->descriptor);
		fs->descriptors->lock_count -= 1;
		release_command(gate->command);
		free(gate);
	}
}

bool has_database_gate(const struct filesystem *fs, const struct inode *inode)
{
	return find_gate(fs, inode) != NULL;
}

bool keep_waiting_for_gate(struct gate_wait *wait, const struct inode *inode, off_t byte,
                           const struct command *command)
{
	char database[PATH_MAX];
	if (wait->start_ms == 0)
		wait->start_ms = now_ms();
	int64_t waited_ms = now_ms() - wait->start_ms;
	bool is_over = waited_ms >= WAIT_SECONDS_MAX * 1000;
	if ((!is_over && (wait->is_announced || waited_ms < NOTICE_DELAY_MS)) ||
	    !identify_database(inode, byte, database))
		return !is_over;
	wait->is_announced = true;
	if (is_over)
		notify_command(
			command,
			"cannot use %s: another machine still has it open after %d seconds; run all of "
			"its users on one machine",
			database, WAIT_SECONDS_MAX);
	else
		notify_command(command,
		               "waiting for %s: another machine has it open, and a database that uses shared "
		               "memory (SQLite in WAL mode, LMDB) works on only one machine at a time",
		               database);
	return !is_over;
}

int gate_notice_timeout_ms(const struct filesystem *fs)
{
	int timeout_ms = -1;
	for (const struct gate *gate = fs->gates; gate != NULL; gate = gate->next)
		if (gate->notice_ms != 0)
			timeout_ms = min_timeout_ms(timeout_ms, ms_until(gate->notice_ms));
	return timeout_ms;
}

void send_gate_notices(struct filesystem *fs)
{
	for (struct gate *gate = fs->gates; gate != NULL; gate = gate->next) {
		const struct inode *inode = inode_find(fs->inodes, gate->nodeid);
		if (gate->notice_ms == 0 && inode != NULL && inode->watch.is_opened_by_other)
			gate->notice_ms = now_ms() + NOTICE_DELAY_MS;
		if (gate->notice_ms == 0 || gate->notice_ms > now_ms())
			continue;
		gate->notice_ms = NEVER;
		notify_command(
			gate->command,
			"another machine has opened %s, but a database that uses shared memory works on "
			"only one machine at a time; programs there wait or fail (\"locking protocol\") "
			"until this command closes it",
			gate->database);
	}
}
