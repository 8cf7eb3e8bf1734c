/*
 * Empty directories and files on which the node mounts what belongs to it, such as /proc. They are there whatever
 * the caller has at that path, and no change here touches them: the node would lose what is mounted on them.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "memory.h"
#include "private-directory.h"
#include "request.h"
#include "system-directories.h"

struct place {
	struct place *next;
	char *path;
	mode_t mode;
	/* Others are below it. If the caller has that directory, this one is not needed. */
	bool is_above;
	uint64_t nodeid;
};

static const char *last_name(const char *path)
{
	return strrchr(path, '/') + 1;
}

static void add(struct server *server, const char *path, mode_t mode, bool is_above)
{
	struct place *place = server->places;
	while (place != NULL && strcmp(place->path, path) != 0)
		place = place->next;
	if (place == NULL) {
		place = allocate(1, sizeof *place);
		*place = (struct place){.next = server->places, .path = copy_text(path), .is_above = true};
		server->places = place;
	}
	if (place->is_above) {
		place->mode = mode;
		place->is_above = is_above;
	}
}

void forget_path(struct server *server, const char *path)
{
	char name[NAME_MAX + 1];
	const struct file *file = known_file(&server->known, FUSE_ROOT_ID);
	while (file != NULL && S_ISDIR(file->cached.stx_mode) && *path == '/') {
		size_t length = strcspn(path + 1, "/");
		snprintf(name, sizeof name, "%.*s", (int)length, path + 1);
		path += 1 + length;
		struct entry *entry = known_entry(&server->known, file, name);
		if (entry == NULL)
			return;
		file = entry->file;
		if (*path == '\0' || file == NULL || !S_ISDIR(file->cached.stx_mode))
			lose_name(server, entry);
	}
}

void add_place(struct server *server, const char *path, bool is_directory)
{
	char part[PATH_MAX];
	for (const char *at = path; *at == '/';) {
		at += 1 + strcspn(at + 1, "/");
		bool is_above = *at == '/';
		snprintf(part, sizeof part, "%.*s", (int)(at - path), path);
		add(server, part, is_above || is_directory ? S_IFDIR | 0755 : S_IFREG | 0644, is_above);
	}
	forget_path(server, path);
}

void add_places_of_kernel(struct server *server)
{
	static const char *const paths[] = {"/proc", "/sys", "/dev", "/run", "/.dsh"};
	char own[OWN_NAME_BYTES];
	for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i += 1)
		add_place(server, paths[i], true);
	/* With the sockets of dsh. */
	add_place(server, name_temporary_directory(getuid(), own), true);
}

void add_places_of_system(struct server *server)
{
	char path[64];
	struct statx status;
	for (const char *const *name = system_directories; *name != NULL; name += 1) {
		snprintf(path, sizeof path, "/%s", *name);
		if (read_status(AT_FDCWD, path, &status) == ENOENT)
			add_place(server, path, true);
	}
}

struct place *place_at(const struct server *server, const struct file *directory, const char *name,
                       bool has_directory)
{
	char path[PATH_MAX] = "";
	for (struct place *place = server->places; place != NULL; place = place->next) {
		const char *last = last_name(place->path);
		if (strcmp(last, name) != 0 || (place->is_above && has_directory))
			continue;
		if (path[0] == '\0' && directory->place != NULL)
			strcpy(path, directory->place->path);
		else if (path[0] == '\0' && !path_of(directory, path))
			return NULL;
		size_t length = strcmp(path, "/") == 0 ? 0 : strlen(path);
		if (strncmp(place->path, path, length) == 0 && place->path + length + 1 == last)
			return place;
	}
	return NULL;
}

void look_up_place(struct server *server, struct place *place, struct fuse_entry_out *out)
{
	struct file *file = known_file(&server->known, place->nodeid);
	if (file == NULL) {
		/* No file here has such a number. */
		struct statx status = {
			.stx_ino = UINT64_MAX - server->known.last_nodeid,
			.stx_mode = (uint16_t)place->mode,
			.stx_nlink = S_ISDIR(place->mode) ? 2 : 1,
		};
		file = known_add(&server->known, &status);
		file->place = place;
		place->nodeid = file->nodeid;
	}
	file->nlookup += 1;
	*out = (struct fuse_entry_out){
		.nodeid = file->nodeid,
		.entry_valid = FOREVER_SECONDS,
		.attr_valid = FOREVER_SECONDS,
	};
	put_attributes(server, &file->cached, &out->attr);
}

int use_place(struct server *server, struct request *request)
{
	const char *name = (const char *)request->rest;
	struct fuse_entry_out *entry = request->out;
	struct fuse_attr_out *attributes = request->out;
	struct place *place;
	switch (request->head->opcode) {
	case FUSE_LOOKUP:
		if (memchr(name, '\0', request->rest_length) == NULL)
			return EINVAL;
		place = place_at(server, request->file, name, false);
		if (place == NULL)
			return ENOENT;
		look_up_place(server, place, entry);
		request->out_length = sizeof *entry;
		return 0;
	case FUSE_GETATTR:
		*attributes = (struct fuse_attr_out){.attr_valid = FOREVER_SECONDS};
		put_attributes(server, &request->file->cached, &attributes->attr);
		request->out_length = sizeof *attributes;
		return 0;
	case FUSE_READ:
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
		/* It is empty. */
		return 0;
	default:
		return EROFS;
	}
}
