/* Lists a batch job's processes, which are the descendants of the runner, or of the parent of its step. */
#include "job-processes.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "descendants.h"
#include "environment.h"
#include "process-status.h"

static uint64_t read_stat_field(pid_t pid, int field)
{
	uint64_t fields[STAT_FIELD_COUNT];
	read_process_stat(pid, fields);
	return fields[field];
}

void adopt_step(struct batch_processes *processes, pid_t step)
{
	processes->step_parent = (pid_t)read_stat_field(step, STAT_PARENT);
	processes->step_parent_ticks = read_stat_field(processes->step_parent, STAT_START_TIME);
}

bool has_step_parent(const struct batch_processes *processes)
{
	return processes->step_parent > 0 &&
	       read_stat_field(processes->step_parent, STAT_START_TIME) == processes->step_parent_ticks;
}

static struct descendants list_job_processes(const struct batch_processes *processes)
{
	struct descendants list = {0};
	if (processes->step_parent == 0 || has_step_parent(processes))
		list_descendants(&list, processes->step_parent > 0 ? processes->step_parent : getpid(),
		                 &(struct descendant_filter){0});
	return list;
}

bool has_job_processes(const struct batch_processes *processes)
{
	struct descendants list = list_job_processes(processes);
	bool has_any = false;
	for (size_t i = 0; i < list.count && !has_any; i += 1)
		has_any = !read_process_status(list.pids[i]).is_zombie;
	free(list.pids);
	return has_any;
}

static bool belongs_to_step(pid_t pid)
{
	char path[32], *entry = NULL;
	size_t capacity = 0;
	snprintf(path, sizeof path, "/proc/%d/environ", pid);
	FILE *file = fopen(path, "re");
	bool is_found = false;
	while (file != NULL && !is_found && getdelim(&entry, &capacity, '\0', file) > 0)
		is_found = has_same_variable_name(entry, "SLURM_STEP_ID");
	if (file != NULL)
		fclose(file);
	free(entry);
	return is_found;
}

void signal_job(const struct batch_processes *processes, int number, const char *target)
{
	bool is_for_all = strcmp(target, "all") == 0;
	bool is_for_script =
		strcmp(target, "script") == 0 || (strcmp(target, "command") == 0 && processes->script != 0);
	struct descendants list = list_job_processes(processes);
	for (size_t i = 0; i < list.count; i += 1) {
		pid_t pid = list.pids[i];
		if (is_for_all || (is_for_script ? pid == processes->script : belongs_to_step(pid)))
			kill(pid, number);
	}
	free(list.pids);
}
