/*
 * Bounds inotify(7) usage. All file servers of a user together take at most half of the user's instances and
 * watches, their "share", so that editors can still watch files.
 *
 * A watch group's "limit" is what the user's other groups leave of three quarters of the share, but at least an equal
 * part of it. The last quarter lets a new group, or a member with few watches, start at once, while the others shrink.
 *
 * Near the limit, the members with the most watches drop some of their file watches. They cannot drop the watch of a
 * directory, because they would have to invalidate the entries, which detaches mounts and breaks getcwd(3). Instead the
 * remote kernel evicts the dentries that no process uses, and the watches go with the inodes. Whatever gets no watch is
 * served without caching.
 *
 * The ledger (runtime/ledger.h) lists the user's groups that have an inotify instance. The length of each entry is the
 * number of watches that its group has claimed.
 */
#include "watch-budget.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "holder-table.h"
#include "server/runtime/ledger.h"

/* The distance between two entries. An entry locks one byte for the group, and one for each watch. */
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

/* What the members of a group share. It is read without the lock only for estimates. */
struct group_usage {
	bool has_entry;
	/* The offset of the group's entry in the ledger. */
	off_t entry;
	atomic_size_t member_count;
	/* The watches in use, and the sums of the members' counts, in which a shared watch appears several times. */
	atomic_size_t counts[WATCH_KIND_COUNT];
	size_t held_counts[WATCH_KIND_COUNT];
	/* The watches that the ledger records for the group, never fewer than those in use. */
	size_t claim;
	/* How many watches the group should have at most, given the claims of the others, and how many it may have. */
	atomic_size_t limit;
	size_t ceiling;
};

/* The sum of several entries. */
struct ledger_total {
	size_t group_count;
	size_t watch_count;
};

/* Adds the other groups' entries between two offsets. The kernel returns any one, which splits the range. */
static void add_entries(int ledger, off_t start, off_t end, struct ledger_total *total)
{
	struct ledger_range found;
	while (start < end && find_ledger_entry(ledger, (struct ledger_range){start, end}, &found)) {
		total->group_count += 1;
		total->watch_count += (size_t)(found.end - found.start) - 1;
		add_entries(ledger, start, found.start, total);
		start = found.end;
	}
}

/* Adds an entry that claims no watches. Returns false if there are `groups_max` entries already. */
static bool ledger_join(int ledger, off_t *entry, size_t groups_max)
{
	for (size_t i = 0; i < groups_max; i += 1) {
		struct ledger_total rivals = {0};
		*entry = (off_t)i * entry_bytes;
		if (!add_ledger_entry(ledger, (struct ledger_range){*entry, *entry + 1}))
			return false;
		add_entries(ledger, *entry, *entry + 1, &rivals);
		if (rivals.group_count == 0)
			return true;
		remove_ledger_entry(ledger, (struct ledger_range){*entry, *entry + 1});
	}
	return false;
}

/* Changes the group's claim. Returns false if the kernel is out of locks. */
static bool ledger_claim(int ledger, off_t entry, size_t watch_count)
{
	off_t end = entry + 1 + (off_t)watch_count;
	return add_ledger_entry(ledger, (struct ledger_range){entry, end}) &&
	       remove_ledger_entry(ledger, (struct ledger_range){end, entry + entry_bytes});
}

/* Adds up the entries of all other groups. */
static struct ledger_total ledger_sum_others(int ledger)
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

void init_watch_budget(struct watch_budget *budget, struct watch_group *group)
{
	budget->group = group;
	budget->instance_share = read_share("instances", 128);
	budget->watch_share = MIN(read_share("watches", 8192), GROUP_WATCHES_MAX);
	group->usage->member_count += 1;
}

void end_watch_budget(struct watch_budget *budget)
{
	budget->group->usage->member_count -= 1;
}

bool reserve_instance(struct watch_budget *budget)
{
	struct watch_group *group = budget->group;
	lock_watch_group(group);
	bool has_entry = group->usage->has_entry ||
	                 ledger_join(group->ledger, &group->usage->entry, budget->instance_share);
	group->usage->has_entry = has_entry;
	unlock_watch_group(group);
	return has_entry;
}

static size_t add_up(const atomic_size_t counts[WATCH_KIND_COUNT])
{
	return counts[WATCH_FILE] + counts[WATCH_DIRECTORY];
}

/* Returns true if this server has clearly fewer watches of a kind than the average member. */
static bool is_modest(const struct watch_budget *budget, enum watch_kind kind)
{
	const struct group_usage *usage = budget->group->usage;
	return budget->counts[kind] * usage->member_count < usage->held_counts[kind] / 8 * 7;
}

/* Returns up to how many watches of the group this server may add one of a kind. */
static size_t get_allowance(const struct watch_budget *budget, enum watch_kind kind)
{
	return is_modest(budget, kind) ? budget->group->usage->ceiling : budget->group->usage->limit;
}

/* Recomputes the limit and the claim from what the other groups have claimed. */
static void update_claim(struct watch_budget *budget, enum watch_kind kind)
{
	struct group_usage *usage = budget->group->usage;
	int ledger = budget->group->ledger;
	if (!usage->has_entry)
		return;
	struct ledger_total others = ledger_sum_others(ledger);
	size_t pool = budget->watch_share / 4 * 3, count = add_up(usage->counts);
	usage->ceiling = remainder_of(budget->watch_share, others.watch_count);
	usage->limit = MIN(MAX(pool / (others.group_count + 1), remainder_of(pool, others.watch_count)),
	                   usage->ceiling);
	/* A group above its limit keeps some spare watches while it shrinks, for the files that are read. */
	size_t wanted = MAX(MIN(count + count / 4 + SPARE_WATCHES, get_allowance(budget, kind)),
	                    MIN(count + SPARE_WATCHES, usage->claim));
	if (wanted == usage->claim)
		return;
	/* Check after claiming, so that two groups cannot both take the remainder. */
	if (ledger_claim(ledger, usage->entry, wanted) &&
	    (wanted < usage->claim || wanted + ledger_sum_others(ledger).watch_count <= budget->watch_share))
		usage->claim = wanted;
	else
		ledger_claim(ledger, usage->entry, usage->claim);
}

/* Returns the limit on directory watches. It leaves a quarter to files, whose watches can always be made room for. */
static size_t get_directory_limit(const struct watch_budget *budget)
{
	return get_allowance(budget, WATCH_DIRECTORY) / 4 * 3;
}

static bool should_evict(const struct watch_budget *budget)
{
	const struct group_usage *usage = budget->group->usage;
	return add_up(usage->counts) > usage->limit / 8 * 7 && !is_modest(budget, WATCH_FILE);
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
	lock_watch_group(budget->group);
	update_claim(budget, WATCH_FILE);
	pressure->should_evict = should_evict(budget);
	bool has_excess_directories =
		budget->group->usage->counts[WATCH_DIRECTORY] > get_directory_limit(budget);
	pressure->should_prune = has_excess_directories && take_prune_turn(budget);
	unlock_watch_group(budget->group);
	return !pressure->should_evict && !has_excess_directories;
}

bool reserve_watch(struct watch_budget *budget, enum watch_kind kind, bool is_new,
                   struct watch_pressure *pressure)
{
	struct group_usage *usage = budget->group->usage;
	if (is_new && add_up(usage->counts) >= usage->claim && usage->claim < get_allowance(budget, kind))
		update_claim(budget, kind);
	bool lacks_directories =
		is_new && kind == WATCH_DIRECTORY && usage->counts[kind] >= get_directory_limit(budget);
	bool is_granted = !is_new || (add_up(usage->counts) < usage->claim && !lacks_directories);
	usage->counts[kind] += is_granted && is_new;
	usage->held_counts[kind] += is_granted;
	budget->counts[kind] += is_granted;
	pressure->should_evict = should_evict(budget);
	pressure->should_prune = lacks_directories && budget->counts[kind] > 0 && !is_modest(budget, kind) &&
	                         take_prune_turn(budget);
	return is_granted;
}

bool has_spare_watches(const struct watch_budget *budget)
{
	const struct group_usage *usage = budget->group->usage;
	size_t count = add_up(budget->counts), limit = usage->limit, member_count = usage->member_count;
	size_t others = remainder_of(add_up(usage->counts), count);
	size_t own_limit = MAX(limit / MAX(member_count, 1), remainder_of(limit, others));
	return count + MAX(own_limit / 2, DEMAND_WATCHES_MIN) < own_limit;
}

void release_watch(struct watch_budget *budget, enum watch_kind kind, bool is_last)
{
	budget->group->usage->counts[kind] -= is_last;
	budget->group->usage->held_counts[kind] -= 1;
	budget->counts[kind] -= 1;
}
