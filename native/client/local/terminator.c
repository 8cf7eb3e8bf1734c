/*
 * Terminates a process tree that has no supervisor. Without a subreaper, a process leaves the tree when its
 * parent exits. So each process is remembered once it has been seen, along with its start time, because the
 * kernel may reuse its ID.
 */
#include "terminator.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "clock.h"
#include "memory.h"
#include "process-tree.h"

/* The live processes of the tree, parents first, and the start time of each. */
static struct descendants known;
static uint64_t *start_ticks;

static uint64_t read_start_ticks(pid_t pid)
{
	uint64_t fields[STAT_FIELD_COUNT];
	read_process_stat(pid, fields);
	return fields[STAT_START_TIME];
}

static void add_process(pid_t pid, uint64_t ticks)
{
	start_ticks = reallocate(start_ticks, known.count + 1, sizeof *start_ticks);
	start_ticks[known.count] = ticks;
	append_pid(&known, pid);
}

static bool is_alive(size_t index)
{
	pid_t pid = known.pids[index];
	return start_ticks[index] != 0 && read_start_ticks(pid) == start_ticks[index] &&
	       !read_process_status(pid).is_zombie;
}

static bool is_root(size_t index)
{
	return is_alive(index) && !contains_pid(&known, read_process_status(known.pids[index]).parent);
}

static void remove_exited_processes(void)
{
	size_t count = 0;
	for (size_t i = 0; i < known.count; i += 1) {
		if (!is_alive(i))
			continue;
		known.pids[count] = known.pids[i];
		start_ticks[count] = start_ticks[i];
		count += 1;
	}
	known.count = count;
}

static void add_descendants(pid_t root, const struct descendant_filter *filter)
{
	struct descendants list;
	list_descendants(&list, root, filter);
	for (size_t i = 0; i < list.count; i += 1)
		if (!contains_pid(&known, list.pids[i]))
			add_process(list.pids[i], read_start_ticks(list.pids[i]));
	free(list.pids);
}

static void kill_remaining_processes(const struct descendant_filter *filter)
{
	for (size_t i = 0; i < known.count; i += 1) {
		if (!is_root(i))
			continue;
		kill(known.pids[i], SIGSTOP);
		kill_descendants(known.pids[i], *filter);
		kill(known.pids[i], SIGKILL);
	}
}

void terminate_unsupervised(char *const arguments[3])
{
	static struct sigterm_order order;
	/* A job may cancel itself. */
	struct descendant_filter filter = {.excluded = {&(pid_t){getpid()}, 1}};
	uint64_t grace_ms = strtoull(arguments[2], NULL, 10);
	int64_t start_ms = now_ms();
	add_process(atoi(arguments[0]), strtoull(arguments[1], NULL, 10));
	do {
		for (size_t i = 0; i < known.count; i += 1)
			if (is_root(i))
				add_descendants(known.pids[i], &filter);
		remove_exited_processes();
		if (known.count == 0)
			return;
		update_members(&order, &known);
		send_due_sigterms(&order, start_ms, grace_ms);
		poll(NULL, 0, TERMINATION_POLL_MS);
	} while ((uint64_t)(now_ms() - start_ms) < grace_ms);
	kill_remaining_processes(&filter);
}
