/*
 * Programs such as grep, tar and cp read the files of a directory in the order of its list. So the answer to a READ
 * brings the next files with it: few at first, and more as long as the program goes on like this.
 */
#include <fcntl.h>
#include <unistd.h>

#include "hash.h"
#include "request.h"

enum {
	FILES_MAX = 256,
	/* For each of them; one may have more. */
	BYTES_EACH = 16 * 1024,
	BYTES_MAX = 512 * 1024,
};

/* Names are added in front. */
static struct entry *next_listed(const struct entry *entry)
{
	struct entry *const *first = &entry->directory->children;
	return entry->place == first ? NULL : (void *)((char *)entry->place - offsetof(struct entry, next));
}

/* Returns false if the node must ask for it. `is_there`: it has probably kept the content from an earlier day. */
static bool send_content(struct server *server, struct file *file, bool is_there)
{
	uint8_t hash[HASH_BYTES];
	static uint8_t bytes[BYTES_MAX + 1];
	char link[64];
	uint64_t size = file->cached.stx_size;
	if (check_use(&server->shown, file, S_IROTH) != 0 || open_known(server, file) != 0 ||
	    !watch_file(server, file))
		return false;
	int descriptor = open(link_of(file, link), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	ssize_t length = descriptor < 0 ? -1 : pread(descriptor, bytes, sizeof bytes, 0);
	if (descriptor >= 0)
		close(descriptor);
	if (length < 0 || (uint64_t)length != size)
		return false;
	file->is_cached = true;
	struct known_content known = {file->nodeid, server->request_count};
	if (is_there)
		hash_bytes(bytes, size, hash);
	wire_send(&server->wire, is_there ? MESSAGE_CONTENT_HASH : MESSAGE_CONTENT, &known, sizeof known,
	          is_there ? hash : bytes, is_there ? sizeof hash : size);
	send_attributes(server, file);
	return true;
}

void read_ahead(struct server *server, const struct request *request, bool is_there)
{
	const struct fuse_read_in *in = request->in;
	const struct file *file = request->file;
	if (file->names == NULL || in->offset != 0)
		return;
	struct file *directory = file->names->directory;
	unsigned count = directory->next_read == file->nodeid ? 4 * directory->ahead : 1;
	directory->ahead = count < FILES_MAX ? count : FILES_MAX;
	directory->next_read = 0;
	uint64_t room = (uint64_t)directory->ahead * BYTES_EACH;
	if (room > BYTES_MAX)
		room = BYTES_MAX;
	count = 0;
	for (struct entry *entry = file->names; (entry = next_listed(entry)) != NULL;) {
		struct file *next = entry->file;
		/* The node has read it if it is watched. */
		if (next == NULL || !S_ISREG(next->cached.stx_mode) || next->cached.stx_size == 0 ||
		    next->watch >= 0)
			continue;
		if (count == directory->ahead || next->cached.stx_size > room ||
		    !send_content(server, next, is_there)) {
			directory->next_read = next->nodeid;
			return;
		}
		room -= next->cached.stx_size;
		count += 1;
	}
}
