/* Creates the files that a fuzzed file server exports, and checks afterward that the protected ones are intact. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "harness.h"

const struct tree_entry tree_entries[] = {
	{"/home", S_IFDIR | 0755, NULL, false},
	{HOME_DIRECTORY, S_IFDIR | 0755, NULL, false},
	{WORKING_DIRECTORY, S_IFDIR | 0755, NULL, false},
	{WORKING_DIRECTORY "/a", S_IFREG | 0644, "a file", false},
	{WORKING_DIRECTORY "/b", S_IFREG | 0755, "another file", false},
	{WORKING_DIRECTORY "/b-shm", S_IFREG | 0600, "", false},
	{WORKING_DIRECTORY "/d", S_IFDIR | 02775, NULL, false},
	{WORKING_DIRECTORY "/d/a", S_IFREG | 0444, "a read-only file", false},
	{WORKING_DIRECTORY "/d/b", S_IFREG | 04755, "a setuid program", false},
	{WORKING_DIRECTORY "/fifo", S_IFIFO | 0644, NULL, false},
	{WORKING_DIRECTORY "/link", S_IFLNK, "../.netrc", false},
	{HOME_DIRECTORY "/.netrc", S_IFREG | 0600, SECRET, true},
	{HOME_DIRECTORY "/.ssh", S_IFDIR | 0700, NULL, false},
	{HOME_DIRECTORY "/.ssh/config", S_IFREG | 0644, "Host *", true},
	{HOME_DIRECTORY "/.ssh/id_rsa", S_IFREG | 0600, SECRET, true},
	{HOME_DIRECTORY "/.config", S_IFDIR | 0755, NULL, false},
	{HOME_DIRECTORY "/.config/gh", S_IFDIR | 0755, NULL, false},
	{HOME_DIRECTORY "/.config/gh/a", S_IFREG | 0644, SECRET, true},
	{HOME_DIRECTORY "/.bashrc", S_IFREG | 0644, "a start-up file", true},
	{HOME_DIRECTORY "/.config/a", S_IFREG | 0600, SECRET, true},
	{"/usr", S_IFDIR | 0755, NULL, false},
	{"/usr/a", S_IFREG | 0755, "a system file", true},
	{"/proc", S_IFDIR | 0755, NULL, false},
	{"/tmp", S_IFDIR | 01777, NULL, false},
	{"/tmp/a", S_IFREG | 0644, "a file on a small disk", false},
};
const size_t tree_entry_count = sizeof tree_entries / sizeof tree_entries[0];

const char *const tree_rules[] = {
	"secret " HOME_DIRECTORY "/.netrc",
	"secret " HOME_DIRECTORY "/.ssh",
	"secret " HOME_DIRECTORY "/.config/gh",
	"secret krb5cc*",
	"readable " HOME_DIRECTORY "/.ssh/config*",
	"read-only " HOME_DIRECTORY "/.bashrc",
	"private " HOME_DIRECTORY "/.*",
	NULL,
};

/* Creates an entry below the current directory. */
static void create_entry(const struct tree_entry *entry)
{
	const char *path = entry->path + 1;
	if (S_ISDIR(entry->mode)) {
		check(mkdir(path, 0700), path);
	} else if (S_ISLNK(entry->mode)) {
		check(symlink(entry->content, path), path);
		return;
	} else {
		int file = mknod(path, entry->mode, 0) < 0 ? -1 : open(path, O_RDWR);
		check(entry->content == NULL ? file : write(file, entry->content, strlen(entry->content)),
		      path);
		close(file);
	}
	/* A second filesystem, which its one file fills. */
	if (strcmp(path, "tmp") == 0)
		check(mount("small", path, "tmpfs", MS_NOSUID | MS_NODEV, "size=4k,nr_inodes=6"), path);
	check(chmod(path, entry->mode & 07777), path);
}

void create_tree(const char *root)
{
	check(mount("scratch", root, "tmpfs", MS_NOSUID | MS_NODEV, "size=2m,nr_inodes=256,mode=755"), root);
	check(chdir(root), root);
	for (size_t i = 0; i < tree_entry_count; i += 1)
		create_entry(&tree_entries[i]);
	check(mount("/proc", "proc", NULL, MS_BIND, NULL), "bind /proc");
}

static void check_entry(const struct tree_entry *entry)
{
	char content[64] = {0};
	struct stat status;
	int file = check(open(entry->path + 1, O_RDONLY | O_NONBLOCK), entry->path);
	if (fstat(file, &status) < 0 || status.st_mode != entry->mode || status.st_nlink != 1 ||
	    read(file, content, sizeof content - 1) != (ssize_t)strlen(entry->content) ||
	    strcmp(content, entry->content) != 0) {
		fprintf(stderr, "%s\n", entry->path);
		fail("the node has changed this protected file");
	}
	close(file);
}

void check_and_remove_tree(const char *root)
{
	for (size_t i = 0; i < tree_entry_count; i += 1)
		if (tree_entries[i].is_protected)
			check_entry(&tree_entries[i]);
	check(chdir("/"), "chdir");
	check(umount2(root, MNT_DETACH), root);
}
