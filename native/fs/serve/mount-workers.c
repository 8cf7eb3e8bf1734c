/*
 * A file server that does not answer stops each process that asks for its files. So a child of this process serves each
 * network file system, and only those programs wait that use it.
 *
 * This process passes on requests and answers. The upper bits of a nodeid say which child knows the file.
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

enum { FILES_BITS = 40, LINE_BYTES = 2 * PATH_MAX };

struct mount {
	struct mount *next;
	/* In the mount table, which may have it no more. */
	unsigned id;
	bool is_there;
	char *path;
	uint64_t number;
	/* A lookup has led the node to its root. Until then, its nodeids are guesses. */
	bool is_looked_up;
	bool is_automounter;
	/* 0: nobody has used the files yet. */
	pid_t child;
	struct wire wire;
	/* When the child has last taken something, or there was nothing for it. */
	int64_t taken_ms;
};

/* Spaces and the like are octal numbers there. */
static void unescape(char *text)
{
	char *to = text;
	for (unsigned code; *text != '\0'; to += 1) {
		bool is_code = *text == '\\' && sscanf(text + 1, "%3o", &code) == 1;
		*to = is_code ? (char)code : *text;
		text += is_code ? 4 : 1;
	}
	*to = '\0';
}

static void note_mount(struct server *server, unsigned id, const char *path, bool is_automounter)
{
	unsigned count = 0;
	struct mount *mount = server->mounts;
	for (; mount != NULL && (mount->id != id || strcmp(mount->path, path) != 0); mount = mount->next)
		count += 1;
	if (count >= MOUNTS_MAX || is_secret_path(&server->shown, path))
		return;
	if (mount == NULL) {
		mount = allocate(1, sizeof *mount);
		server->last_mount += 1;
		*mount = (struct mount){.next = server->mounts,
		                        .id = id,
		                        .path = copy_text(path),
		                        .number = server->last_mount};
		server->mounts = mount;
		forget_path(server, path);
	}
	mount->is_there = true;
	mount->is_automounter = is_automounter;
}

void mounts_read(struct server *server)
{
	char line[LINE_BYTES], path[PATH_MAX];
	unsigned id;
	/* A child serves all that is below its own. */
	FILE *table = server->is_child ? NULL : fopen("/proc/self/mountinfo", "re");
	for (struct mount *each = server->mounts; each != NULL; each = each->next)
		each->is_there = false;
	while (table != NULL && fgets(line, sizeof line, table) != NULL) {
		/* An automounter waits for file servers, too. The files of a view of dsh hang only together. */
		bool is_automounter = strstr(line, " - autofs ") != NULL;
		bool may_hang = mount_kind_in(line) != MOUNT_LOCAL || is_automounter;
		if (!may_hang || strstr(line, " - fuse.dsh ") != NULL ||
		    sscanf(line, "%u %*u %*s %*s %4095s", &id, path) != 2)
			continue;
		unescape(path);
		note_mount(server, id, path, is_automounter);
	}
	if (table != NULL)
		fclose(table);
}

static uint64_t root_of(const struct mount *mount)
{
	return (mount->number << FILES_BITS) + FUSE_ROOT_ID;
}

static struct mount *find(const struct server *server, const char *directory, const char *name)
{
	size_t length = strcmp(directory, "/") == 0 ? 0 : strlen(directory);
	struct mount *mount = server->mounts;
	while (mount != NULL && (!mount->is_there || strncmp(mount->path, directory, length) != 0 ||
	                         mount->path[length] != '/' || strcmp(mount->path + length + 1, name) != 0))
		mount = mount->next;
	return mount;
}

static struct mount *mount_at(struct server *server, struct file *directory, const char *name)
{
	char path[PATH_MAX];
	const struct mount *each = server->mounts;
	while (each != NULL && strcmp(strrchr(each->path, '/') + 1, name) != 0)
		each = each->next;
	/* A child would not know the rules for `.ssh`, so this process serves what is mounted there. */
	bool may_be_there = each != NULL && directory != NULL && !directory->is_ssh &&
	                    !directory->is_below_ssh && open_known(server, directory) == 0 &&
	                    check_use(&server->shown, directory, S_IXOTH) == 0 &&
	                    !is_secret(&server->shown, directory, name);
	return may_be_there && path_of(directory, path) ? find(server, path, name) : NULL;
}

bool is_mount(struct server *server, struct file *directory, const char *name)
{
	return mount_at(server, directory, name) != NULL;
}

/* The mount of which the request is. The kernel looks for its root in another file system. */
static struct mount *mount_of(struct server *server, const struct fuse_in_header *head, const char *name,
                              bool *is_root)
{
	struct mount *mount = server->mounts, *below = NULL;
	while (mount != NULL && (mount->number != head->nodeid >> FILES_BITS || !mount->is_looked_up))
		mount = mount->next;
	if (name != NULL && mount == NULL)
		below = mount_at(server, known_file(&server->known, head->nodeid), name);
	/* Only the outer child can tell whether root's nodes may enter its top directory (check_use). */
	else if (name != NULL && head->nodeid == root_of(mount) && (getuid() != 0 || mount->is_automounter))
		below = find(server, mount->path, name);
	*is_root = below != NULL;
	return *is_root ? below : mount;
}

static bool hangs(const struct mount *mount)
{
	return now_ms() - mount->taken_ms > SILENCE_MS;
}

bool mounts_pass(struct server *server, const struct fuse_in_header *head, const void *body, size_t length)
{
	bool has_name = head->opcode == FUSE_LOOKUP && memchr(body, '\0', length) != NULL;
	bool is_root;
	struct mount *mount = mount_of(server, head, has_name ? body : NULL, &is_root);
	struct fuse_in_header passed = *head;
	if (is_root) {
		mount->is_looked_up = true;
		passed.nodeid = root_of(mount);
		passed.len = sizeof passed + sizeof ".";
		body = ".";
		length = sizeof ".";
	}
	/* Nobody waits for the end of a write. Without its data, the close of the file fails. */
	if (mount != NULL && head->opcode == FUSE_WRITE && wire_is_choked(&mount->wire) && hangs(mount)) {
		length = sizeof(struct fuse_write_in);
		passed.len = (uint32_t)(sizeof passed + length);
	}
	bool is_for_all = head->opcode == FUSE_BATCH_FORGET || head->opcode == FUSE_INTERRUPT;
	for (struct mount *each = server->mounts; each != NULL; each = each->next)
		if (each == mount || (is_for_all && each->child != 0))
			wire_send(&each->wire, MESSAGE_REQUEST, &passed, sizeof passed, body, length);
	return mount != NULL;
}

void mounts_tell(struct server *server, const char *order)
{
	for (struct mount *each = server->mounts; each != NULL; each = each->next)
		if (each->child != 0)
			wire_send(&each->wire, MESSAGE_SHOW, order, strlen(order) + 1, NULL, 0);
}

/* Here, this process may have to wait for the file server. */
static void become_child(struct server *server, const struct mount *mount, int socket)
{
	int kept[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, socket};
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	close_descriptors_except(kept, sizeof kept / sizeof kept[0]);
	server->wire = (struct wire){.input = socket, .output = socket};
	server->locks = (struct locks){0};
	server->mounts = NULL;
	server->known = (struct known){.last_nodeid = mount->number << FILES_BITS};
	server->sync_count = 0;
	server->is_child = true;
	/* The node may have moved the mount point, and put a symbolic link to a protected directory in its place. */
	char path[PATH_MAX];
	struct file *root =
		open_root(server, mount->path) ? known_file(&server->known, root_of(mount)) : NULL;
	if (root == NULL)
		return;
	/* Its result is no help: some file systems report no links for their root. */
	path_of(root, path);
	if (strcmp(path, mount->path) != 0)
		known_forget(&server->known, root, root->nlookup);
}

bool mounts_start(struct server *server)
{
	int ends[2];
	for (struct mount *each = server->mounts; each != NULL; each = each->next) {
		if (each->child != 0 || buffer_length(&each->wire.queued) == 0 ||
		    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) < 0)
			continue;
		each->child = fork();
		if (each->child == 0) {
			become_child(server, each, ends[1]);
			return true;
		}
		close(ends[1]);
		each->wire.input = each->wire.output = ends[0];
	}
	return false;
}

size_t mounts_watch(struct server *server, struct pollfd *watched)
{
	size_t count = 0;
	for (struct mount *each = server->mounts; each != NULL; each = each->next) {
		if (each->child == 0)
			continue;
		size_t length = buffer_length(&each->wire.queued);
		wire_flush(&each->wire);
		if (length == 0 || buffer_length(&each->wire.queued) < length)
			each->taken_ms = now_ms();
		short events = wire_is_choked(&server->wire) ? 0 : POLLIN;
		if (buffer_length(&each->wire.queued) > 0)
			events |= POLLOUT;
		watched[count++] = (struct pollfd){.fd = each->wire.input, .events = events};
	}
	return count;
}

bool mounts_are_choked(const struct server *server)
{
	const struct mount *each = server->mounts;
	while (each != NULL && (!wire_is_choked(&each->wire) || hangs(each)))
		each = each->next;
	return each != NULL;
}

static bool pass_on(void *receiver, const struct message *message, const void *body)
{
	struct server *server = receiver;
	wire_send(&server->wire, message->type, body, message->length, NULL, 0);
	server->invalidations += message->type == MESSAGE_INVALIDATE;
	return true;
}

bool mounts_take(struct server *server, const struct pollfd *watched)
{
	for (struct mount *each = server->mounts; each != NULL; each = each->next)
		if (each->child != 0 && (watched++)->revents & ~POLLOUT &&
		    (!wire_fill(&each->wire) || !wire_handle(&each->wire, pass_on, server)))
			return false;
	return true;
}

void mounts_release(struct server *server, const char *home)
{
	struct mount **place = &server->mounts;
	bool is_ended = false;
	for (struct mount *each; (each = *place) != NULL;) {
		size_t length = strlen(each->path);
		bool has_home = strncmp(home, each->path, length) == 0 &&
		                (home[length] == '/' || home[length] == '\0');
		if (has_home || (each->is_there && each->child == 0)) {
			place = &each->next;
			continue;
		}
		if (each->child > 0) {
			kill(each->child, SIGKILL);
			close(each->wire.input);
			is_ended = true;
		}
		*place = each->next;
		buffer_free(&each->wire.received);
		buffer_free(&each->wire.queued);
		free(each->path);
		free(each);
	}
	if (is_ended)
		mounts_read(server);
}
