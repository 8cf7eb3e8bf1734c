/* Derives the credit from a filesystem's free space and its recent errors. */
#include "write-credit.h"

#include <sys/vfs.h>

#include "clock.h"
#include "server/runtime/output.h"

enum {
	/* The largest credit, which is enough to fill a fast link with a long round trip. */
	CREDIT_BYTES_MAX = 8 * 1024 * 1024,
	/* The smallest credit. Below this, the disk counts as full. */
	CREDIT_BYTES_MIN = 256 * 1024,
	/* The divisor of the free space that gives one handle's credit, because others may be writing too. */
	CREDIT_DIVISOR = 16,
	/* How long writes get no credit after a failure that the free space did not predict, such as EDQUOT. */
	CREDIT_SUSPENSION_MS = 10 * 1000,
};

static uint64_t compute_write_credit(const struct filesystem *fs, int descriptor)
{
	struct statfs space;
	if (fs->credit->last_error_ms != 0 && now_ms() < fs->credit->last_error_ms + CREDIT_SUSPENSION_MS)
		return 0;
	if (descriptor < 0)
		return fs->credit->bytes;
	/* Filesystems without a fixed size report 0 blocks. */
	if (fstatfs(descriptor, &space) < 0 || space.f_blocks == 0)
		return CREDIT_BYTES_MAX;
	uint64_t share = (uint64_t)space.f_bavail * (uint64_t)space.f_frsize / CREDIT_DIVISOR;
	/* Rounding to a power of two makes changes rare. */
	uint64_t credit = CREDIT_BYTES_MAX;
	while (credit > share)
		credit /= 2;
	return credit < CREDIT_BYTES_MIN ? 0 : credit;
}

void update_write_credit(struct filesystem *fs, int descriptor)
{
	struct write_credit credit = {fs->number, compute_write_credit(fs, descriptor)};
	if (credit.bytes != fs->credit->bytes)
		send_message(fs->server->output, MESSAGE_WRITE_CREDIT, &credit, sizeof credit, NULL, 0);
	fs->credit->bytes = credit.bytes;
}
