/* Reads and compares the groups and capabilities of this process and of an agent. */
#include "credentials.h"

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "memory.h"

/* Constants from <linux/capability.h>, which musl-gcc cannot include. */
enum {
	CAPABILITY_VERSION_3 = 0x20080522,
	/*
	 * The capabilities that affect file access: CAP_CHOWN, CAP_DAC_OVERRIDE, CAP_DAC_READ_SEARCH,
	 * CAP_FOWNER and CAP_FSETID.
	 */
	FILE_CAPABILITIES = 0x1f,
};

/* Returns this process's supplementary groups, in the kernel's order. The caller frees them. */
static gid_t *read_groups(size_t *count)
{
	int capacity = getgroups(0, NULL);
	gid_t *groups = allocate((size_t)capacity + 1, sizeof *groups);
	*count = (size_t)getgroups(capacity, groups);
	return groups;
}

static bool has_other_groups(int socket)
{
	size_t count;
	gid_t *groups = read_groups(&count);
	gid_t *peer_groups = allocate(count + 1, sizeof *peer_groups);
	socklen_t length = (socklen_t)(count * sizeof *groups);
	bool is_different =
		getsockopt(socket, SOL_SOCKET, SO_PEERGROUPS, peer_groups, &length) < 0
			? errno == ERANGE
			: length != count * sizeof *groups || memcmp(groups, peer_groups, length) != 0;
	free(groups);
	free(peer_groups);
	return is_different;
}

/* Returns the effective FILE_CAPABILITIES of a process, or `fallback` if it has exited. PID 0 is this one. */
static uint32_t read_capabilities(pid_t pid, uint32_t fallback)
{
	uint32_t header[] = {CAPABILITY_VERSION_3, (uint32_t)pid}, sets[6] = {0};
	return syscall(SYS_capget, header, sets) == 0 ? sets[0] & FILE_CAPABILITIES : fallback;
}

bool has_other_credentials(int socket, const struct ucred *peer)
{
	uint32_t capabilities = read_capabilities(0, 0);
	return peer->gid != getegid() || has_other_groups(socket) ||
	       read_capabilities(peer->pid, capabilities) != capabilities;
}

void format_credentials_suffix(char suffix[SOCKET_SUFFIX_BYTES])
{
	/* FNV-1a over whole IDs. A collision is harmless, because each connection compares the credentials. */
	const uint32_t prime = 0x01000193;
	size_t count;
	gid_t *groups = read_groups(&count);
	uint32_t hash = ((0x811c9dc5 ^ read_capabilities(0, 0)) * prime ^ getegid()) * prime;
	for (size_t i = 0; i < count; i += 1)
		hash = (hash ^ groups[i]) * prime;
	free(groups);
	snprintf(suffix, SOCKET_SUFFIX_BYTES, "g%08x", hash);
}
