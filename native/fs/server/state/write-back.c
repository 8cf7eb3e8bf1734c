/*
 * Stores a write-back from a shared mapping on the remote node. Only the bytes that the remote process has
 * changed are stored (block-diff.h), and they are stored through a local mapping. That leaves the bytes between
 * them untouched without a system call for each run of changes, and it cannot extend the file.
 */
#include "write-back.h"

#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "server/cache/invalidation.h"
#include "server/commands/commands.h"
#include "server/runtime/blocking-call.h"

/* The part of a write-back that lies within the file. */
struct write_back {
	int descriptor;
	uint64_t offset;
	size_t length;
	const uint8_t *data;
	const struct block_diff *diffs;
};

/* Where a thread continues if its access to a mapping fails, because the disk is full or the file has shrunk. */
static _Thread_local sigjmp_buf *volatile fault_target;

static void on_bus_error(int number)
{
	if (fault_target != NULL)
		siglongjmp(*fault_target, 1);
	signal(number, SIG_DFL);
}

static void catch_bus_errors(void)
{
	sigaction(SIGBUS, &(struct sigaction){.sa_handler = on_bus_error, .sa_flags = SA_NODEFER}, NULL);
}

static bool is_changed(const struct write_back *back, size_t index)
{
	return is_byte_changed(&back->diffs[index / DIFF_BLOCK_BYTES], index % DIFF_BLOCK_BYTES);
}

/* Finds the next run of changed bytes at or after `*start`. Returns its length, or 0 if there is none. */
static size_t find_run(const struct write_back *back, size_t *start)
{
	while (*start < back->length && !is_changed(back, *start))
		*start += 1;
	size_t end = *start;
	while (end < back->length && is_changed(back, end))
		end += 1;
	return end - *start;
}

/*
 * Compares the write-back with the file's current content, and shortens it to the end of the file. Sets
 * `*is_stale` if others have changed any byte in its range. Returns 0 or an errno value, which is EDEADLK if
 * they have changed one of the same bytes as the remote process.
 */
static int compare_with_file(struct write_back *back, uint8_t *current, bool *is_stale)
{
	size_t full_length = back->length;
	ssize_t count = pread(back->descriptor, current, full_length, (off_t)back->offset);
	if (count < 0)
		return errno;
	size_t end = (size_t)count, first_cut_change = end;
	if (find_run(back, &first_cut_change) == 0)
		first_cut_change = SIZE_MAX;
	memset(current + end, 0, full_length - end);
	back->length = end;
	for (size_t at = 0; at < end; at += DIFF_BLOCK_BYTES) {
		size_t length = full_length - at < DIFF_BLOCK_BYTES ? full_length - at : DIFF_BLOCK_BYTES;
		/* A checksum cannot be verified if some of its bytes have been truncated. */
		if (at + length <= first_cut_change &&
		    !diff_applies_to(&back->diffs[at / DIFF_BLOCK_BYTES], current + at, length))
			return EDEADLK;
	}
	for (size_t i = 0; i < back->length; i += 1)
		*is_stale |= (current[i] != back->data[i]) & !is_changed(back, i);
	return 0;
}

static bool copy_runs(const struct write_back *back, uint8_t *target)
{
	sigjmp_buf on_fault;
	if (sigsetjmp(on_fault, 0) != 0) {
		fault_target = NULL;
		return false;
	}
	fault_target = &on_fault;
	for (size_t at = 0, length; (length = find_run(back, &at)) > 0; at += length)
		memcpy(target + at, back->data + at, length);
	fault_target = NULL;
	return true;
}

static bool store_through_mapping(const struct write_back *back)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	pthread_once(&once, catch_bus_errors);
	/* The two nodes may have different page sizes. */
	size_t skipped = back->offset % (size_t)sysconf(_SC_PAGESIZE);
	uint8_t *mapping = mmap(NULL, skipped + back->length, PROT_READ | PROT_WRITE, MAP_SHARED,
	                        back->descriptor, (off_t)(back->offset - skipped));
	if (mapping == MAP_FAILED)
		return false;
	bool is_stored = copy_runs(back, mapping + skipped);
	munmap(mapping, skipped + back->length);
	/*
	 * inotify does not report stores to a mapping, but other nodes must learn of them. Only the owner may set
	 * the mtime alone.
	 */
	const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {.tv_nsec = UTIME_NOW}};
	if (is_stored && futimens(back->descriptor, times) < 0)
		futimens(back->descriptor, NULL);
	return is_stored;
}

/*
 * Stores the changed bytes with pwrite(2), which is slow, but works without a mapping and tells why a store fails.
 * Returns 0 or an errno value.
 */
static int store_through_writes(const struct write_back *back)
{
	struct stat status;
	if (fstat(back->descriptor, &status) < 0)
		return errno;
	for (size_t at = 0, length; (length = find_run(back, &at)) > 0;) {
		off_t offset = (off_t)(back->offset + at);
		if (offset >= status.st_size)
			break;
		if ((off_t)length > status.st_size - offset)
			length = (size_t)(status.st_size - offset);
		ssize_t count = pwrite(back->descriptor, back->data + at, length, offset);
		if (count < 0)
			return errno;
		at += (size_t)count;
	}
	return 0;
}

static int report_conflict(const struct handle *handle)
{
	char path[PATH_MAX];
	fail_command(handle->command,
	             "cannot write back a shared mapping of %s: another machine changed the same bytes; run "
	             "all programs that map the file on one machine",
	             inode_path(handle->inode, path) ? path : "a removed file");
	return EIO;
}

int store_write_back(struct filesystem *fs, const struct handle *handle, const struct write_args *in)
{
	if (in->diffs == NULL)
		return EIO;
	struct write_back back = {handle->descriptor, in->offset, in->size, in->data, in->diffs};
	bool is_stale = false;
	int error = compare_with_file(&back, fs->response, &is_stale);
	if (error != 0)
		return error == EDEADLK ? report_conflict(handle) : error;
	if (is_stale)
		invalidate_inode(fs, handle->inode);
	if (find_run(&back, &(size_t){0}) == 0)
		return 0;
	/* Unlike a write, a store to a mapping would leave these bits set. */
	bool may_map = (handle->inode->status.stx_mode & (S_ISUID | S_ISGID)) == 0;
	return BLOCKING_CALL(fs, may_map && store_through_mapping(&back) ? 0 : store_through_writes(&back));
}
