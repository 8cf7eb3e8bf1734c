/* Creates and finds FUSE connections (connections.h). They are mounted in the hidden root (mount-namespace.c). */
#include "connections.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "descriptors.h"
#include "memory.h"
#include "wire/wire.h"

static unsigned long get_mount_flags(const struct connection *connection)
{
	return MS_NOSUID | MS_NODEV | MS_NOATIME | (connection->is_read_only ? MS_RDONLY : 0);
}

/*
 * Mounts the connection, whose root is a staging directory (staging.c). The mount is shared, so that the mounts made
 * in it propagate to its bind mounts.
 */
static bool mount_connection(struct connection *connection, const char *path)
{
	char options[160];
	struct statx status;
	snprintf(options, sizeof options,
	         "fd=%d,rootmode=40000,user_id=%u,group_id=%u,default_permissions,allow_other,max_read=%d",
	         connection->device, geteuid(), getegid(), DATA_BYTES_MAX);
	if (mkdir(path, 0755) < 0 ||
	    mount("dsh", path, "fuse.dsh", get_mount_flags(connection), options) < 0 ||
	    mount(NULL, path, NULL, MS_SHARED, NULL) < 0 ||
	    statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &status) < 0)
		return false;
	connection->device_number = makedev(status.stx_dev_major, status.stx_dev_minor);
	return true;
}

static int open_fuse_device(const struct connections *connections)
{
	return openat(connections->dev, "fuse", O_RDWR | O_CLOEXEC | O_NONBLOCK);
}

/* Gives the watchdog and the notifiers a further descriptor for the connection (watchdog.c). */
static bool start_notifiers(struct connections *connections, struct connection *connection)
{
	int clone = open_fuse_device(connections);
	bool is_started = clone >= 0 &&
	                  ioctl(clone, FUSE_DEV_IOC_CLONE, &(uint32_t){(uint32_t)connection->device}) == 0 &&
	                  watchdog_add_device(clone) &&
	                  task_queue_start(&connection->dentry_notifier, clone) &&
	                  task_queue_start(&connection->content_notifier, clone);
	close_descriptor(&clone);
	return is_started;
}

static struct connection *add_connection(struct connections *connections, uint64_t filesystem,
                                         uint64_t system_bit)
{
	char name[ANCHOR_NAME_BYTES];
	size_t index = connections->count;
	struct connection *connection = allocate(1, sizeof *connection);
	*connection = (struct connection){
		.device = open_fuse_device(connections),
		.filesystem = filesystem,
		.is_read_only = system_bit != 0 && !connections->is_for_recipes,
		.system_bit = system_bit,
		.request_bits = (uint64_t)index << CONNECTION_SHIFT | system_bit,
		.anchor = filesystem << FILESYSTEM_SHIFT | system_bit,
		.mount_root = ROOT_NODEID,
	};
	if (connection->device >= 0 &&
	    mount_connection(connection, format_anchor_name(connection->anchor, name)) &&
	    start_notifiers(connections, connection)) {
		connections->all[index] = connection;
		connections->count += 1;
		return connection;
	}
	close_descriptor(&connection->device);
	/* A notifier that has started refers to the connection forever. */
	if (connection->dentry_notifier.thread_id == 0)
		free(connection);
	return NULL;
}

/*
 * Gives an idle, retired connection to another filesystem, and returns it or NULL. Any inodes of the old filesystem
 * that are still in use become foreign inodes.
 */
static struct connection *reuse_connection(const struct connections *connections, uint64_t filesystem,
                                           uint64_t system_bit)
{
	for (size_t i = 0; i < connections->count; i += 1) {
		struct connection *each = connections->all[i];
		if (each->is_retired && each->system_bit == system_bit &&
		    task_queue_is_idle(&each->dentry_notifier) &&
		    task_queue_is_idle(&each->content_notifier)) {
			each->is_retired = false;
			each->filesystem = filesystem;
			return each;
		}
	}
	return NULL;
}

struct connection *open_connection(struct connections *connections, uint64_t filesystem, uint64_t system_bit)
{
	struct connection *connection = find_connection(connections, filesystem, system_bit);
	if (connection != NULL)
		return connection;
	return connections->count < CONNECTIONS_MAX ? add_connection(connections, filesystem, system_bit)
	                                            : reuse_connection(connections, filesystem, system_bit);
}

struct connection *find_connection(const struct connections *connections, uint64_t filesystem,
                                   uint64_t system_bit)
{
	for (size_t i = 0; i < connections->count; i += 1) {
		struct connection *each = connections->all[i];
		if (each->filesystem == filesystem && each->system_bit == system_bit)
			return each;
	}
	return NULL;
}

struct connection *find_request_connection(const struct connections *connections, uint64_t request_id)
{
	return connections->all[(request_id >> CONNECTION_SHIFT) % CONNECTIONS_MAX];
}

void retire_connections(const struct connections *connections, uint64_t filesystem)
{
	for (size_t i = 0; i < connections->count; i += 1)
		if (connections->all[i]->filesystem == filesystem)
			connections->all[i]->is_retired = true;
}

/* Remounts each connection, which makes the kernel drop the unused dentries and send FORGET for their inodes. */
int prune_connections(const struct connections *connections)
{
	char name[ANCHOR_NAME_BYTES];
	int error = 0;
	for (size_t i = 0; i < connections->count; i += 1) {
		const struct connection *each = connections->all[i];
		if (mount(NULL, format_anchor_name(each->anchor, name), NULL,
		          MS_REMOUNT | get_mount_flags(each), NULL) < 0)
			error = errno;
	}
	return error;
}

const char *format_anchor_name(uint64_t id, char name[ANCHOR_NAME_BYTES])
{
	snprintf(name, ANCHOR_NAME_BYTES, "%016" PRIx64 STAGED_SUFFIX, id);
	return name;
}
