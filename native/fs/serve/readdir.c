/* Lists directories. Each reader that starts from the beginning refreshes the directory's snapshot. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "request.h"

/* Returns 0 or the error. A directory that cannot be read to its end must not pass for a shorter one. */
static int read_listing(struct server *server, struct file *directory)
{
	struct snapshot fresh = {0};
	watch_file(server, directory);
	int descriptor = openat(directory->descriptor, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *stream = descriptor < 0 ? NULL : fdopendir(descriptor);
	if (stream == NULL)
		return errno;
	const struct dirent *found;
	for (errno = 0; (found = readdir(stream)) != NULL; errno = 0)
		if (!is_secret(&server->shown, directory, found->d_name))
			snapshot_add(&fresh, found);
	int error = errno;
	closedir(stream);
	if (error == 0)
		snapshot_replace(&directory->listing, &fresh);
	else
		snapshot_free(&fresh);
	return error;
}

/* Writes one name behind `at`. Returns its length, or 0 if there is no room. */
static size_t put_listed(const struct snapshot_entry *listed, const char *name, uint8_t *at, size_t room)
{
	size_t name_length = strlen(name);
	size_t length = FUSE_DIRENT_ALIGN(FUSE_NAME_OFFSET + name_length);
	if (length > room)
		return 0;
	struct fuse_dirent head = {
		.ino = listed->inode,
		.off = listed->cookie,
		.namelen = (uint32_t)name_length,
		.type = listed->type,
	};
	memset(at, 0, length);
	memcpy(at, &head, FUSE_NAME_OFFSET);
	memcpy(at + FUSE_NAME_OFFSET, name, name_length);
	return length;
}

/* The attributes of one name. If there are none, the kernel asks for them when it needs them. */
static void put_entry(struct server *server, struct file *directory, const char *name, uint8_t *at)
{
	struct fuse_entry_out entry = {0};
	bool is_asked = strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
	/* The entries before this one may have evicted the directory. */
	if (!is_asked || open_known(server, directory) != 0 ||
	    check_use(&server->shown, directory, S_IXOTH) != 0 ||
	    look_up(server, directory, name, &entry) != 0)
		entry = (struct fuse_entry_out){0};
	memcpy(at, &entry, sizeof entry);
}

int do_list(struct server *server, struct request *request)
{
	const struct fuse_read_in *in = request->in;
	struct file *directory = request->file;
	const struct snapshot *listing = &directory->listing;
	int error = enter_directory(server, directory);
	if (error == 0)
		error = check_use(&server->shown, directory, S_IROTH);
	/* The kernel caches the list as well. */
	directory->is_cached = true;
	if (error == 0 && (in->offset == 0 || listing->count == 0))
		error = read_listing(server, directory);
	if (error != 0)
		return error;
	bool has_attributes = request->head->opcode == FUSE_READDIRPLUS;
	size_t head = has_attributes ? sizeof(struct fuse_entry_out) : 0;
	size_t room = in->size < DATA_BYTES_MAX ? in->size : DATA_BYTES_MAX;
	size_t index = snapshot_seek(listing, in->offset);
	for (; index < listing->count; index += 1) {
		uint8_t *at = (uint8_t *)request->out + request->out_length;
		size_t left = room - request->out_length;
		const char *name = snapshot_name(listing, &listing->entries[index]);
		size_t length =
			left <= head ? 0 : put_listed(&listing->entries[index], name, at + head, left - head);
		if (length == 0)
			break;
		if (has_attributes)
			put_entry(server, directory, name, at);
		request->out_length += head + length;
	}
	if (index > 0 && index == listing->count) {
		struct list_end end = {directory->nodeid, listing->entries[index - 1].cookie,
		                       request->head->unique};
		wire_send(&server->wire, MESSAGE_LIST_END, &end, sizeof end, NULL, 0);
	}
	return 0;
}
