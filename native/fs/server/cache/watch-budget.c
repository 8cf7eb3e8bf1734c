/*
 * Bounds inotify(7) usage. All file servers of a user together take at most half of the user's instances and
 * watches, their "share", so that editors can still watch files.
 *
 * A server's "limit" is what the others leave of three quarters of the share, but at least an equal part of it.
 * The last quarter lets a new server start at once, while the others shrink to their new limits.
 *
 * Near its limit, a server drops some of its file watches. It cannot drop the watch of a directory, because it
 * would have to invalidate the entries, which detaches mounts and breaks getcwd(3). Instead the remote kernel
 * evicts the dentries that no process uses, and the watches go with the inodes. Whatever gets no watch is served
 * without caching.
 *
 * The ledger (runtime/ledger.h) lists the user's file servers that have an inotify instance. The length of each
 * entry is the number of watches that its server has claimed.
 */
#include "watch-budget.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "server/runtime/ledger.h"

/* The distance between two entries. An entry locks one byte for the server, and one for each watch. */
static const off_t entry_bytes = (off_t)1 << 32;

enum {
	/*
	 * The margin by which a claim exceeds the watches in use, on top of a quarter, so that it rarely needs to
	 * change.
	 */
	SPARE_WATCHES = 32,
	/*
	 * The fewest watches that watching ahead leaves free. Otherwise it would cause the prunes that undo it, again
	 * and again.
	 */
	DEMAND_WATCHES_MIN = 1024,
	/*
	 * The range of the pause between two prunes. It doubles while they do not help, because each one empties the
	 * node's cache.
	 */
	PRUNE_PAUSE_MS_MIN = 1000,
	PRUNE_PAUSE_MS_MAX = 32 * 1000,
};

/* The sum of several entries. */
struct ledger_total {
	size_t server_count;
	size_t watch_count;
};

/* Adds the other servers' entries between two offsets. The kernel returns any one, which splits the range. */
static void add_entries(const struct ledger *ledger, off_t start, off_t end, struct ledger_total *total)
{
	struct ledger_range found;
	while (start < end &&
	       find_ledger_entry(ledger->directory, (struct ledger_range){start, end}, &found)) {
		total->server_count += 1;
		total->watch_count += (size_t)(found.end - found.start) - 1;
		add_entries(ledger, start, found.start, total);
		start = found.end;
	}
}

/* Adds an entry that claims no watches. Returns false if there are `servers_max` entries already. */
static bool ledger_join(struct ledger *ledger, size_t servers_max)
{
	for (size_t i = 0; i < servers_max; i += 1) {
		struct ledger_total rivals = {0};
		ledger->entry = (off_t)i * entry_bytes;
		if (!add_ledger_entry(ledger->directory,
		                      (struct ledger_range){ledger->entry, ledger->entry + 1}))
			return false;
		add_entries(ledger, ledger->entry, ledger->entry + 1, &rivals);
		if (rivals.server_count == 0)
			return true;
		remove_ledger_entry(ledger->directory,
		                    (struct ledger_range){ledger->entry, ledger->entry + 1});
	}
	return false;
}

/* Changes this server's claim. Returns false if the kernel is out of locks. */
static bool ledger_claim(const struct ledger *ledger, size_t watch_count)
{
	off_t end = ledger->entry + 1 + (off_t)watch_count;
	return add_ledger_entry(ledger->directory, (struct ledger_range){ledger->entry, end}) &&
	       remove_ledger_entry(ledger->directory,
	                           (struct ledger_range){end, ledger->entry + entry_bytes});
}

/* Adds up the entries of all other servers. */
static struct ledger_total ledger_sum_others(const struct ledger *ledger)
{
	struct ledger_total total = {0};
	add_entries(ledger, 0, LEDGER_PID_NAMES_START, &total);
	return total;
}

/* Returns what is left of `amount`, or 0. */
static size_t remainder_of(size_t amount, size_t used)
{
	return amount - MIN(amount, used);
}

static size_t read_limit(const char *path, unsigned fallback)
{
	unsigned limit;
	char text[32];
	return sscanf(read_small_file(AT_FDCWD, path, text, sizeof text), "%u", &limit) == 1 ? limit
	                                                                                     : fallback;
}

/* Returns half of the system's limit on `instances` or `watches`, or of the user namespace's if that is lower. */
static size_t read_share(const char *resource, unsigned fallback)
{
	char system_path[64], namespace_path[64];
	snprintf(system_path, sizeof system_path, "/proc/sys/fs/inotify/max_user_%s", resource);
	snprintf(namespace_path, sizeof namespace_path, "/proc/sys/user/max_inotify_%s", resource);
	size_t system_limit = read_limit(system_path, fallback);
	size_t namespace_limit = read_limit(namespace_path, UINT32_MAX);
	return MIN(system_limit, namespace_limit) / 2;
}

void init_watch_budget(struct watch_budget *budget)
{
	budget->instance_share = read_share("instances", 128);
	budget->watch_share = read_share("watches", 8192);
	budget->ledger.directory = open_ledger();
}

bool reserve_instance(struct watch_budget *budget)
{
	return budget->has_joined =
	               budget->has_joined || ledger_join(&budget->ledger, budget->instance_share);
}

/* Recomputes the limit and the claim from what the other servers have claimed. */
static void update_claim(struct watch_budget *budget)
{
	struct ledger_total others = ledger_sum_others(&budget->ledger);
	size_t pool = budget->watch_share / 4 * 3;
	budget->limit = MIN(MAX(pool / (others.server_count + 1), remainder_of(pool, others.watch_count)),
	                    remainder_of(budget->watch_share, others.watch_count));
	/* A server above its limit keeps some spare watches while it shrinks, for the files that are read. */
	size_t wanted = MAX(MIN(budget->count + budget->count / 4 + SPARE_WATCHES, budget->limit),
	                    MIN(budget->count + SPARE_WATCHES, budget->claim));
	if (wanted == budget->claim)
		return;
	/* Check after claiming, so that two servers cannot both take the remainder. */
	if (ledger_claim(&budget->ledger, wanted) &&
	    (wanted < budget->claim ||
	     wanted + ledger_sum_others(&budget->ledger).watch_count <= budget->watch_share))
		budget->claim = wanted;
	else
		ledger_claim(&budget->ledger, budget->claim);
}

/* Returns the limit on directory watches. It leaves a quarter to files, whose watches can always be made room for. */
static size_t directory_limit(const struct watch_budget *budget)
{
	return budget->limit / 4 * 3;
}

static bool is_nearly_full(const struct watch_budget *budget)
{
	return budget->count > budget->limit / 8 * 7;
}

/* Returns true if the node may be asked to prune now, and starts the next pause if so. */
static bool take_prune_turn(struct watch_budget *budget)
{
	int64_t overdue_ms = now_ms() - budget->next_prune_ms;
	if (overdue_ms < 0)
		return false;
	if (overdue_ms > budget->prune_pause_ms)
		budget->prune_pause_ms = PRUNE_PAUSE_MS_MIN;
	else if (budget->prune_pause_ms < PRUNE_PAUSE_MS_MAX)
		budget->prune_pause_ms *= 2;
	budget->next_prune_ms = now_ms() + budget->prune_pause_ms;
	return true;
}

bool update_watch_budget(struct watch_budget *budget, struct watch_pressure *pressure)
{
	pthread_mutex_lock(&budget->lock);
	update_claim(budget);
	pressure->should_evict = is_nearly_full(budget);
	bool has_excess_directories = budget->directory_count > directory_limit(budget);
	pressure->should_prune = has_excess_directories && take_prune_turn(budget);
	pthread_mutex_unlock(&budget->lock);
	return !pressure->should_evict && !has_excess_directories;
}

bool reserve_watch(struct watch_budget *budget, bool is_directory, struct watch_pressure *pressure)
{
	pthread_mutex_lock(&budget->lock);
	if (budget->count == budget->claim && budget->claim < budget->limit)
		update_claim(budget);
	bool is_granted = budget->count < budget->claim &&
	                  (!is_directory || budget->directory_count < directory_limit(budget));
	budget->count += is_granted;
	budget->directory_count += is_granted && is_directory;
	pressure->should_evict = is_nearly_full(budget);
	pressure->should_prune = is_directory && budget->directory_count > 0 &&
	                         budget->directory_count >= directory_limit(budget) && !is_granted &&
	                         take_prune_turn(budget);
	pthread_mutex_unlock(&budget->lock);
	return is_granted;
}

bool has_spare_watches(struct watch_budget *budget)
{
	pthread_mutex_lock(&budget->lock);
	bool has_spare = budget->count + MAX(budget->limit / 2, DEMAND_WATCHES_MIN) < budget->limit;
	pthread_mutex_unlock(&budget->lock);
	return has_spare;
}

size_t count_file_watches(struct watch_budget *budget)
{
	pthread_mutex_lock(&budget->lock);
	size_t count = budget->count - budget->directory_count;
	pthread_mutex_unlock(&budget->lock);
	return count;
}

void release_watch(struct watch_budget *budget, bool is_directory)
{
	pthread_mutex_lock(&budget->lock);
	budget->count -= 1;
	budget->directory_count -= is_directory;
	pthread_mutex_unlock(&budget->lock);
}
