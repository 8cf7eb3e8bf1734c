/*
 * Runs one worker process per network filesystem. The file server's main process routes requests and responses
 * to and from the workers. The upper bits of a nodeid identify the worker that owns the inode.
 */
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "clock.h"
#include "descriptors.h"
#include "memory.h"
#include "mount-workers.h"
#include "mount-kind.h"

/* The number of low bits in a nodeid that identify the inode within its worker. */
enum { NODEID_BITS = 40 };
enum { MOUNTINFO_LINE_BYTES = 2 * PATH_MAX };

/* A network filesystem that is mounted on the local node, and its worker. */
struct mount {
	struct mount *next;
	/* The mount ID from mountinfo, and whether the mount is still listed there. */
	unsigned id;
	bool is_mounted;
	char *path;
	/* The number that forms the upper bits of this filesystem's nodeids. */
	uint64_t number;
	/*
	 * True once a lookup has reached the mount's root directory. Until then, the remote kernel knows none
	 * of this mount's nodeids, so a request that uses one is a forgery.
	 */
	bool is_looked_up;
	bool is_automounter;
	/* The worker's PID, or 0 if the filesystem has not been used yet. */
	pid_t worker_pid;
	struct wire wire;
	/* The last time at which the worker accepted input or had no input queued. */
	int64_t last_progress_ms;
};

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

static void register_mount(struct server *server, unsigned id, const char *path, bool is_automounter)
{
	unsigned count = 0;
	struct mount *mount = server->mounts;
	for (; mount != NULL && (mount->id != id || strcmp(mount->path, path) != 0); mount = mount->next)
		count += 1;
	if (count >= MOUNTS_MAX || is_secret_path(&server->policy, path))
		return;
	if (mount == NULL) {
		mount = allocate(1, sizeof *mount);
		server->last_mount_number += 1;
		*mount = (struct mount){.next = server->mounts,
		                        .id = id,
		                        .path = copy_string(path),
		                        .number = server->last_mount_number};
		server->mounts = mount;
		invalidate_path(server, path);
	}
	mount->is_mounted = true;
	mount->is_automounter = is_automounter;
}

void workers_read_mounts(struct server *server)
{
	char line[MOUNTINFO_LINE_BYTES], path[PATH_MAX];
	unsigned id;
	/*
	 * A worker does not read the mount table, because it serves all mounts below its root directory itself.
	 */
	FILE *table = server->is_worker ? NULL : fopen("/proc/self/mountinfo", "re");
	for (struct mount *each = server->mounts; each != NULL; each = each->next)
		each->is_mounted = false;
	while (table != NULL && fgets(line, sizeof line, table) != NULL) {
		/*
		 * An automounter needs a worker too, because it can block on an NFS server. A mount of dsh's
		 * own remote filesystem (type fuse.dsh) needs no worker, because if that mount hangs, all
		 * forwarded files are unavailable anyway.
		 */
		bool is_automounter = strstr(line, " - autofs ") != NULL;
		bool may_hang = mount_kind_of_entry(line) != MOUNT_LOCAL || is_automounter;
		if (!may_hang || strstr(line, " - fuse.dsh ") != NULL ||
		    sscanf(line, "%u %*u %*s %*s %4095s", &id, path) != 2)
			continue;
		unescape(path);
		register_mount(server, id, path, is_automounter);
	}
	if (table != NULL)
		fclose(table);
}

static uint64_t root_nodeid(const struct mount *mount)
{
	return (mount->number << NODEID_BITS) + FUSE_ROOT_ID;
}

/* Returns the network filesystem whose mount point is the path `directory`/`name`, or NULL. */
static struct mount *find_mount_by_path(const struct server *server, const char *directory, const char *name)
{
	size_t length = strcmp(directory, "/") == 0 ? 0 : strlen(directory);
	struct mount *mount = server->mounts;
	while (mount != NULL && (!mount->is_mounted || strncmp(mount->path, directory, length) != 0 ||
	                         mount->path[length] != '/' || strcmp(mount->path + length + 1, name) != 0))
		mount = mount->next;
	return mount;
}

/*
 * Like find_mount_by_path, for a directory inode. Also returns NULL if the export policy denies the lookup, or
 * if no worker may serve the mount.
 */
static struct mount *find_mount_by_inode(struct server *server, struct inode *directory, const char *name)
{
	char path[PATH_MAX];
	const struct mount *each = server->mounts;
	while (each != NULL && strcmp(strrchr(each->path, '/') + 1, name) != 0)
		each = each->next;
	/*
	 * The main process serves mounts in `.ssh`, because a worker would not know that the rules for `.ssh`
	 * apply.
	 */
	bool may_match = each != NULL && directory != NULL && !directory->is_ssh_directory &&
	                 !directory->is_below_ssh_directory && open_inode(server, directory) == 0 &&
	                 check_restrictions_if_root(&server->policy, directory, S_IXOTH) == 0 &&
	                 !is_secret(&server->policy, directory, name);
	return may_match && inode_path(directory, path) ? find_mount_by_path(server, path, name) : NULL;
}

bool is_network_mount(struct server *server, struct inode *directory, const char *name)
{
	return find_mount_by_inode(server, directory, name) != NULL;
}

/*
 * Returns the mount whose worker handles the request, or NULL. For a LOOKUP, `name` is the name to resolve; for
 * any other request it is NULL. Sets `*is_mount_root` if the request looks up the returned mount's root
 * directory. The kernel addresses such a request to the directory that contains the mount point.
 */
static struct mount *route_request(struct server *server, const struct fuse_in_header *header,
                                   const char *name, bool *is_mount_root)
{
	struct mount *mount = server->mounts, *child_mount = NULL;
	while (mount != NULL && (mount->number != header->nodeid >> NODEID_BITS || !mount->is_looked_up))
		mount = mount->next;
	if (name != NULL && mount == NULL)
		child_mount = find_mount_by_inode(server, inode_find(&server->inodes, header->nodeid), name);
	/*
	 * The request looks up a name in a worker's root directory. If another network filesystem is mounted on
	 * that name, route the request to the inner filesystem's worker. When the file server runs as the root
	 * user, do so only if the outer filesystem is an automounter. For any other outer filesystem, its
	 * worker must first check that the directory may be entered (check_restrictions_if_root).
	 */
	else if (name != NULL && header->nodeid == root_nodeid(mount) &&
	         (getuid() != 0 || mount->is_automounter))
		child_mount = find_mount_by_path(server, mount->path, name);
	*is_mount_root = child_mount != NULL;
	return *is_mount_root ? child_mount : mount;
}

static bool is_hung(const struct mount *mount)
{
	return now_ms() - mount->last_progress_ms > PEER_TIMEOUT_MS;
}

bool workers_forward_request(struct server *server, const struct fuse_in_header *header, const void *body,
                             size_t length)
{
	bool is_lookup = header->opcode == FUSE_LOOKUP && memchr(body, '\0', length) != NULL;
	bool is_mount_root;
	struct mount *mount = route_request(server, header, is_lookup ? body : NULL, &is_mount_root);
	struct fuse_in_header forwarded = *header;
	if (is_mount_root) {
		mount->is_looked_up = true;
		forwarded.nodeid = root_nodeid(mount);
		forwarded.len = sizeof forwarded + sizeof ".";
		body = ".";
		length = sizeof ".";
	}
	/*
	 * The remote process does not wait for its writes to complete, so their data would pile up while the
	 * worker hangs. Forward the WRITE without its data. The remote process then gets an error when it
	 * closes the file.
	 */
	if (mount != NULL && header->opcode == FUSE_WRITE && wire_is_congested(&mount->wire) &&
	    is_hung(mount)) {
		length = sizeof(struct fuse_write_in);
		forwarded.len = (uint32_t)(sizeof forwarded + length);
	}
	bool is_broadcast = header->opcode == FUSE_BATCH_FORGET || header->opcode == FUSE_INTERRUPT;
	for (struct mount *each = server->mounts; each != NULL; each = each->next)
		if (each == mount || (is_broadcast && each->worker_pid != 0))
			wire_send(&each->wire, MESSAGE_REQUEST, &forwarded, sizeof forwarded, body, length);
	return mount != NULL;
}

void workers_broadcast(struct server *server, const char *command)
{
	for (struct mount *each = server->mounts; each != NULL; each = each->next)
		if (each->worker_pid != 0)
			wire_send(&each->wire, MESSAGE_CONTROL, command, strlen(command) + 1, NULL, 0);
}

/* Converts a forked child into the worker for `mount`. This may block on the filesystem's NFS server. */
static void become_worker(struct server *server, const struct mount *mount, int socket)
{
	int retained[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, socket};
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	server->wire = (struct wire){.input = socket, .output = socket};
	server->locks = (struct locks){0};
	server->mounts = NULL;
	server->inodes = (struct inode_table){.last_nodeid = mount->number << NODEID_BITS};
	server->fsync_count = 0;
	server->is_worker = true;
	/* The remote node may have replaced the mount point with a symlink to a protected directory. */
	char path[PATH_MAX];
	struct inode *root =
		open_root(server, mount->path) ? inode_find(&server->inodes, root_nodeid(mount)) : NULL;
	if (root == NULL)
		return;
	/* Ignore the result, because some filesystems report a link count of 0 for their root directory. */
	inode_path(root, path);
	if (strcmp(path, mount->path) != 0)
		inode_forget(&server->inodes, root, root->nlookup);
}

bool workers_start(struct server *server)
{
	int ends[2];
	for (struct mount *each = server->mounts; each != NULL; each = each->next) {
		if (each->worker_pid != 0 || buffer_length(&each->wire.queued) == 0 ||
		    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0)
			continue;
		each->worker_pid = fork();
		if (each->worker_pid == 0) {
			become_worker(server, each, ends[1]);
			return true;
		}
		close(ends[1]);
		each->wire.input = each->wire.output = ends[0];
	}
	return false;
}

size_t workers_prepare_poll(struct server *server, struct pollfd *watched)
{
	size_t count = 0;
	for (struct mount *each = server->mounts; each != NULL; each = each->next) {
		if (each->worker_pid == 0)
			continue;
		size_t length = buffer_length(&each->wire.queued);
		wire_flush(&each->wire);
		if (length == 0 || buffer_length(&each->wire.queued) < length)
			each->last_progress_ms = now_ms();
		short events = wire_is_congested(&server->wire) ? 0 : POLLIN;
		if (buffer_length(&each->wire.queued) > 0)
			events |= POLLOUT;
		watched[count++] = (struct pollfd){.fd = each->wire.input, .events = events};
	}
	return count;
}

bool workers_are_congested(const struct server *server)
{
	const struct mount *each = server->mounts;
	while (each != NULL && (!wire_is_congested(&each->wire) || is_hung(each)))
		each = each->next;
	return each != NULL;
}

static bool relay_to_remote(void *receiver, const struct message *message, const void *body)
{
	struct server *server = receiver;
	wire_send(&server->wire, message->type, body, message->length, NULL, 0);
	server->invalidation_count += message->type == MESSAGE_INVALIDATE;
	return true;
}

bool workers_relay_output(struct server *server, const struct pollfd *watched)
{
	for (struct mount *each = server->mounts; each != NULL; each = each->next)
		if (each->worker_pid != 0 && (watched++)->revents & ~POLLOUT &&
		    (!wire_fill(&each->wire) || !wire_dispatch(&each->wire, relay_to_remote, server)))
			return false;
	return true;
}

void workers_stop(struct server *server, const char *home)
{
	struct mount **pprev = &server->mounts;
	bool has_killed = false;
	for (struct mount *each; (each = *pprev) != NULL;) {
		size_t length = strlen(each->path);
		bool contains_home = strncmp(home, each->path, length) == 0 &&
		                     (home[length] == '/' || home[length] == '\0');
		if (contains_home || (each->is_mounted && each->worker_pid == 0)) {
			pprev = &each->next;
			continue;
		}
		if (each->worker_pid > 0) {
			kill(each->worker_pid, SIGKILL);
			close(each->wire.input);
			has_killed = true;
		}
		*pprev = each->next;
		buffer_free(&each->wire.received);
		buffer_free(&each->wire.queued);
		free(each->path);
		free(each);
	}
	if (has_killed)
		workers_read_mounts(server);
}
