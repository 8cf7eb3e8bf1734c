/* Keeps the kernel's watches, their holders and the budget in step. */
#include "shared-watches.h"

#include <sys/inotify.h>

#include "holder-table.h"

static void remove_if_unheld(struct watch_group *group, int watch)
{
	if (watch < 0 || count_holders(group->holders, watch) > 0)
		return;
	/* The kernel may have removed the watch already. */
	inotify_rm_watch(group->inotify, watch);
	count_removal(group->holders);
}

struct watch_candidate find_watch(struct watch_group *group, const char *path, uint32_t mask,
                                  enum watch_kind kind)
{
	uint64_t removal_count = get_removal_count(group->holders);
	int watch = inotify_add_watch(group->inotify, path, mask | IN_MASK_ADD);
	return (struct watch_candidate){path, mask, kind, watch, removal_count};
}

/* Returns true if a watch without holders is new, and not one that its last holder has just removed. */
static bool still_exists(struct watch_group *group, const struct watch_candidate *candidate)
{
	if (get_removal_count(group->holders) == candidate->removal_count)
		return true;
	int current = find_watch(group, candidate->path, candidate->mask, candidate->kind).watch;
	if (current != candidate->watch)
		remove_if_unheld(group, current);
	return current == candidate->watch;
}

enum hold_result hold_watch(struct watch_budget *budget, const struct watch_candidate *candidate,
                            struct watch_pressure *pressure)
{
	struct watch_group *group = budget->group;
	enum hold_result result = WATCH_HELD;
	lock_watch_group(group);
	uint32_t count = count_holders(group->holders, candidate->watch);
	if (count == 0 && !still_exists(group, candidate)) {
		result = WATCH_REMOVED;
	} else if (reserve_watch(budget, candidate->kind, count == 0, pressure)) {
		set_holders(group->holders, candidate->watch, count + 1);
	} else {
		remove_if_unheld(group, candidate->watch);
		result = WATCH_REFUSED;
	}
	unlock_watch_group(group);
	return result;
}

void drop_shared_watch(struct watch_budget *budget, int watch, enum watch_kind kind)
{
	uint32_t count = count_holders(budget->group->holders, watch);
	set_holders(budget->group->holders, watch, count > 0 ? count - 1 : 0);
	release_watch(budget, kind, count == 1);
	remove_if_unheld(budget->group, watch);
}
