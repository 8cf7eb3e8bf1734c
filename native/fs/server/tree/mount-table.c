/* Reads the local node's mount table, and detects what has been mounted or unmounted since the last read. */
#include "mount-table.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "memory.h"
#include "mount-kind.h"
#include "mounts.h"
#include "server/cache/event-queue.h"

/* Decodes the octal escapes that mountinfo uses for spaces and other special characters. */
static void unescape(char *text)
{
	char *to = text;
	for (unsigned code; *text != '\0'; to += 1) {
		bool is_escape = *text == '\\' && sscanf(text + 1, "%3o", &code) == 1;
		*to = is_escape ? (char)code : *text;
		text += is_escape ? 4 : 1;
	}
	*to = '\0';
}

static void prepend_entry(struct mount_table_entry **entries, const char *line)
{
	char root[PATH_MAX], path[PATH_MAX];
	unsigned id, device_major, device_minor;
	if (sscanf(line, "%u %*u %u:%u %4095s %4095s", &id, &device_major, &device_minor, root, path) != 5)
		return;
	unescape(path);
	struct mount_table_entry *entry = allocate(1, sizeof *entry + strlen(path) + 1);
	entry->id = id;
	entry->device = makedev(device_major, device_minor);
	entry->is_autofs = strstr(line, " - autofs ") != NULL;
	entry->may_hang = entry->is_autofs || mount_kind_of_entry(line) != MOUNT_LOCAL;
	entry->is_whole_filesystem = strcmp(root, "/") == 0;
	strcpy(entry->path, path);
	entry->next = *entries;
	*entries = entry;
}

/* Returns the entries with the latest mount first, so that the first match for a path is the visible one. */
static struct mount_table_entry *read_entries(FILE *mountinfo)
{
	struct mount_table_entry *entries = NULL;
	char *line = NULL;
	for (size_t capacity = 0; getline(&line, &capacity, mountinfo) > 0;)
		prepend_entry(&entries, line);
	free(line);
	return entries;
}

static bool contains(const struct mount_table_entry *each, const struct mount_table_entry *entry)
{
	while (each != NULL && (each->id != entry->id || each->device != entry->device ||
	                        strcmp(each->path, entry->path) != 0))
		each = each->next;
	return each != NULL;
}

void read_mount_table(struct server *server)
{
	FILE *mountinfo = fopen("/proc/self/mountinfo", "re");
	if (mountinfo == NULL)
		return;
	pthread_mutex_lock(&server->lock);
	struct mount_table_entry *current = read_entries(mountinfo);
	fclose(mountinfo);
	struct mount_table_entry *old = server->mounts->table;
	server->mounts->table = current;
	for (const struct mount_table_entry *each = current; each != NULL; each = each->next)
		if (!contains(old, each))
			queue_path_event(server->mounts, each->path, PATH_REMOUNTED);
	for (struct mount_table_entry *next; old != NULL; old = next) {
		next = old->next;
		if (!contains(current, old)) {
			retire_mounts(server, old);
			queue_path_event(server->mounts, old->path, PATH_REMOUNTED);
		}
		free(old);
	}
	pthread_mutex_unlock(&server->lock);
}
