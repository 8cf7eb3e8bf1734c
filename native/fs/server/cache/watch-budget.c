/*
 * Bounds inotify(7) usage. All file servers of a user together take at most half of the user's instances and
 * watches, their "share", so that editors can still watch files.
 *
 * A server's "limit" is what the others leave of three quarters of the share, but at least an equal part of it.
 * The last quarter lets a new server start at once, while the others shrink to their new limits.
 *
 * Near its limit, a server drops its oldest file watches. It cannot drop the watch of a directory, because it
 * would have to invalidate the entries, which detaches mounts and breaks getcwd(3). Instead the remote kernel
 * evicts the dentries that no process uses, and the watches go with the inodes. Whatever gets no watch is served
 * without caching.
 */
#include <fcntl.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/param.h>

#include "clock.h"
#include "descriptors.h"
#include "server/runtime/filesystem.h"

enum {
	/* A claim exceeds the watches in use by a quarter plus this many, so that it rarely needs to change. */
	SPARE_WATCHES = 32,
	/* Watching ahead leaves at least this many, or it would cause the prunes that undo it, again and again. */
	DEMAND_WATCHES_MIN = 1024,
	/* The pause between two prunes doubles while they do not help, because each one empties the node's cache. */
	PRUNE_PAUSE_MS_MIN = 1000,
	PRUNE_PAUSE_MS_MAX = 32 * 1000,
};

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

void init_watches(struct server *server)
{
	struct watch_budget *budget = &server->watches.budget;
	server->watches.inotify = -1;
	budget->instance_share = read_share("instances", 128);
	budget->watch_share = read_share("watches", 8192);
	ledger_open(&budget->ledger);
	balance_watches(server);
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

/* Directories leave a quarter of the limit to files, whose watches can always be made room for. */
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

void evict_file_watch(struct filesystem *fs, struct inode *inode)
{
	expire_inode(fs, inode);
	unwatch_inode(fs, inode);
	inode->is_read = false;
}

/* Drops the oldest quarter of a filesystem's file watches. The kernel numbers watches in order of creation. */
static void run_eviction(struct filesystem *fs, struct task *task)
{
	size_t retained_count = fs->file_watch_count - fs->file_watch_count / 4;
	while (fs->file_watch_count > retained_count) {
		struct inode *inode = map_get(&fs->inodes.by_watch, (uint64_t)fs->oldest_file_watch);
		if (inode != NULL && !S_ISDIR(inode->cached_attributes.stx_mode))
			evict_file_watch(fs, inode);
		fs->oldest_file_watch = (fs->oldest_file_watch + 1) & INT32_MAX;
	}
	fs->is_evicting_watches = false;
	free_task(fs->server, task);
}

/* Eviction is a task of its own, because a request in progress relies on the watches that it has seen. */
static void free_watches(struct server *server, bool should_evict, bool should_prune)
{
	struct filesystem *fs;
	for (uint64_t number = 0; should_evict && (fs = find_filesystem(server, number)) != NULL; number += 1)
		if (fs->is_used && !atomic_exchange(&fs->is_evicting_watches, true))
			post_task(fs, create_task(server, run_eviction, "", 0));
	if (should_prune)
		prune_remote_dentries(server);
}

bool balance_watches(struct server *server)
{
	struct watches *watches = &server->watches;
	struct watch_budget *budget = &watches->budget;
	pthread_mutex_lock(&server->lock);
	budget->has_joined = budget->has_joined || ledger_join(&budget->ledger, budget->instance_share);
	if (budget->has_joined && watches->inotify < 0)
		watches->inotify = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
	if (watches->inotify >= 0)
		update_claim(budget);
	bool should_evict = is_nearly_full(budget);
	bool has_excess_directories = budget->directory_count > directory_limit(budget);
	bool should_prune = has_excess_directories && take_prune_turn(budget);
	pthread_mutex_unlock(&server->lock);
	free_watches(server, should_evict, should_prune);
	return !should_evict && !has_excess_directories;
}

bool reserve_watch(struct server *server, bool is_directory)
{
	struct watch_budget *budget = &server->watches.budget;
	pthread_mutex_lock(&server->lock);
	if (budget->count == budget->claim && budget->claim < budget->limit)
		update_claim(budget);
	bool is_granted = budget->count < budget->claim &&
	                  (!is_directory || budget->directory_count < directory_limit(budget));
	budget->count += is_granted;
	budget->directory_count += is_granted && is_directory;
	bool should_evict = is_nearly_full(budget);
	bool should_prune = is_directory && budget->directory_count > 0 &&
	                    budget->directory_count >= directory_limit(budget) && !is_granted &&
	                    take_prune_turn(budget);
	pthread_mutex_unlock(&server->lock);
	free_watches(server, should_evict, should_prune);
	return is_granted;
}

bool has_spare_watches(struct server *server)
{
	pthread_mutex_lock(&server->lock);
	const struct watch_budget *budget = &server->watches.budget;
	bool has_spare = budget->count + MAX(budget->limit / 2, DEMAND_WATCHES_MIN) < budget->limit;
	pthread_mutex_unlock(&server->lock);
	return has_spare;
}

void release_watch(struct server *server, bool is_directory)
{
	pthread_mutex_lock(&server->lock);
	server->watches.budget.count -= 1;
	server->watches.budget.directory_count -= is_directory;
	pthread_mutex_unlock(&server->lock);
}
