/*
 * A preloaded library that counts the file content that arrives at a host over ssh. The link's counters cannot tell
 * content from metadata, so this looks for the marker with which loader.py starts each page, in the decrypted data
 * that ssh and sshd write. It misses only a marker that is split between two writes.
 *
 * COUNTER_FILE holds the total, as a 64-bit number of bytes.
 */
#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { PAGE_BYTES = 4096 };

static const uint8_t marker[] = {0xf1, 0xe2, 0xd3, 0xc4, 0xb5, 0xa6, 0x97, 0x88};
static _Atomic uint64_t *content_bytes;

__attribute__((constructor)) static void map_counter(void)
{
	const char *program = program_invocation_short_name;
	if (strcmp(program, "ssh") != 0 && strstr(program, "sshd") != program)
		return;
	int file = open(COUNTER_FILE, O_RDWR);
	content_bytes = mmap(NULL, sizeof *content_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
	if (content_bytes == MAP_FAILED)
		err(1, COUNTER_FILE);
	close(file);
}

ssize_t write(int descriptor, const void *bytes, size_t length)
{
	ssize_t written = syscall(SYS_write, descriptor, bytes, length);
	if (content_bytes == NULL || written <= 0)
		return written;
	const char *at = bytes, *end = at + written;
	while ((at = memmem(at, (size_t)(end - at), marker, sizeof marker)) != NULL) {
		*content_bytes += PAGE_BYTES;
		at += sizeof marker;
	}
	return written;
}
