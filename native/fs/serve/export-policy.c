#include "export-policy.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "memory.h"
#include "private-directory.h"

/*
 * Programs keep keys, passwords and tokens there, below a home directory. Other paths may lead to it as well, such
 * as that of another mount, so only these last names count.
 */
static const char *const secrets[] = {
	".ssh",
	".gnupg",
	".aws",
	".azure",
	".config/gcloud",
	".config/gh",
	".config/op",
	".config/rclone",
	".config/sops",
	".docker/config.json",
	".docker/contexts",
	".docker/trust",
	".git-credentials",
	".kube",
	".my.cnf",
	".netrc",
	".password-store",
	".pgpass",
	".pypirc",
	".vault-token",
	".cargo/credentials.toml",
	".local/share/keyrings",
	".mozilla",
	".config/google-chrome",
	".config/chromium",
};

/* Whether the path leads through that directory. */
static bool is_below(const char *path, const char *directory)
{
	size_t length = strlen(directory);
	return strncasecmp(path, directory, length) == 0 && path[length] == '/';
}

static bool has(const struct paths *paths, const char *path)
{
	for (unsigned i = 0; i < paths->count; i += 1)
		if (strcmp(paths->all[i], path) == 0)
			return true;
	return false;
}

static void append(struct paths *paths, const char *path)
{
	paths->all = reallocate(paths->all, paths->count + 1, sizeof *paths->all);
	paths->all[paths->count++] = copy_text(path);
}

static void add(struct paths *paths, const char *path)
{
	if (!has(paths, path))
		append(paths, path);
}

/* Whether the path is that of a secret, or of the secret's first so many bytes. */
static bool is_at(const char *path, const char *secret, size_t length)
{
	size_t whole = strlen(path);
	size_t before = whole - length;
	/* Some file systems ignore case. */
	if (whole < length || strncasecmp(path + before, secret, length) != 0)
		return false;
	return secret[0] == '/' ? before == 0 : before > 0 && path[before - 1] == '/';
}

/* Of Kerberos. */
static bool is_ticket(const char *name)
{
	return strncmp(name, "krb5cc", 6) == 0;
}

static bool is_one_of(const struct paths *paths, const char *path)
{
	for (unsigned i = 0; i < paths->count; i += 1)
		if (is_at(path, paths->all[i], strlen(paths->all[i])))
			return true;
	return false;
}

bool is_secret_path(const struct shown *shown, const char *path)
{
	/* The latter has the sockets of the caller's agent, and the key of a single-user cluster. */
	return is_one_of(&shown->secrets, path) || is_temporary_directory(path);
}

/* In `.ssh`: who calls ssh from a node needs them, and the keys can come from an agent. */
static bool is_ssh_setting(const char *name)
{
	size_t length = strlen(name);
	return name[0] == '.' || strncmp(name, "config", 6) == 0 || strncmp(name, "known_hosts", 11) == 0 ||
	       (length > 4 && strcmp(name + length - 4, ".pub") == 0);
}

/* Many people keep such files elsewhere, with the rest of their settings, and link to them. */
void shown_protect(struct shown *shown, const char *home)
{
	char path[PATH_MAX], real[PATH_MAX];
	add(&shown->ssh, ".ssh");
	snprintf(path, sizeof path, "%s/.ssh", home);
	if (realpath(path, real) != NULL && !is_below(home, real))
		add(&shown->ssh, real);
	for (size_t i = 0; i < sizeof secrets / sizeof secrets[0]; i += 1) {
		add(&shown->secrets, secrets[i]);
		snprintf(path, sizeof path, "%s/%s", home, secrets[i]);
		if (realpath(path, real) != NULL && !is_below(home, real) && !is_secret_path(shown, real))
			add(&shown->secrets, real);
	}
}

void shown_own(struct shown *shown, const char *path)
{
	/* Once for each command that is there. */
	append(&shown->own, path);
	/* Root may stand in the home directory of somebody else. */
	if (is_below(path, "/home"))
		shown_protect(shown, path);
}

void shown_leave(struct shown *shown, const char *path)
{
	struct paths *own = &shown->own;
	for (unsigned i = 0; i < own->count; i += 1) {
		if (strcmp(own->all[i], path) != 0)
			continue;
		free(own->all[i]);
		own->all[i] = own->all[--own->count];
		return;
	}
}

bool path_of(const struct file *file, char *path)
{
	char link[64];
	struct stat status;
	snprintf(link, sizeof link, "/proc/self/fd/%d", file->descriptor);
	ssize_t length = readlink(link, path, PATH_MAX - 1);
	path[length > 0 ? length : 0] = '\0';
	return length > 0 && fstat(file->descriptor, &status) == 0 && status.st_nlink > 0;
}

bool path_at(const struct file *directory, const char *name, char *path)
{
	if (!path_of(directory, path))
		return false;
	size_t length = strcmp(path, "/") == 0 ? 0 : strlen(path);
	path[length] = '/';
	strcpy(path + length + 1, name);
	return true;
}

/* This takes no system call. */
static bool may_be_secret(const struct shown *shown, const char *name)
{
	for (unsigned i = 0; i < shown->secrets.count; i += 1) {
		const char *slash = strrchr(shown->secrets.all[i], '/');
		if (strcasecmp(slash == NULL ? shown->secrets.all[i] : slash + 1, name) == 0)
			return true;
	}
	return strncmp(name, "dsh-", 4) == 0;
}

bool is_secret(const struct shown *shown, const struct file *directory, const char *name)
{
	char path[PATH_BYTES];
	if (is_ticket(name) || (directory->is_ssh && !is_ssh_setting(name)))
		return true;
	return may_be_secret(shown, name) && (!path_at(directory, name, path) ||
	                                      (is_secret_path(shown, path) && !is_one_of(&shown->ssh, path)));
}

bool is_ssh(const struct shown *shown, const struct file *directory, const char *name)
{
	char path[PATH_BYTES];
	return may_be_secret(shown, name) && path_at(directory, name, path) && is_one_of(&shown->ssh, path);
}

bool leads_to_secret(const struct shown *shown, const struct file *directory, const char *name)
{
	char path[PATH_BYTES];
	if (!path_at(directory, name, path))
		return true;
	size_t length = strlen(path);
	for (unsigned i = 0; i < shown->secrets.count; i += 1) {
		const char *secret = shown->secrets.all[i];
		for (const char *rest = secret; (rest = strchr(rest + 1, '/')) != NULL;) {
			if (!is_at(path, secret, (size_t)(rest - secret)))
				continue;
			snprintf(path + length, sizeof path - length, "%s", rest);
			if (access(path, F_OK) == 0)
				return true;
			path[length] = '\0';
		}
	}
	return false;
}
