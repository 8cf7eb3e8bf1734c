/*
 * Checks the buffers of the system calls that take data from a request but that AddressSanitizer does not
 * intercept. The linker redirects the file server's calls to these functions (--wrap).
 */
#include <sys/types.h>
#include <sys/uio.h>

#include "fuzz.h"

ssize_t __real_pwritev64v2(int descriptor, const struct iovec *parts, int count, off_t offset, int flags);
int __real_setxattr(const char *path, const char *name, const void *value, size_t length, int flags);

ssize_t __wrap_pwritev64v2(int descriptor, const struct iovec *parts, int count, off_t offset, int flags)
{
	for (int i = 0; i < count; i += 1)
		touch(parts[i].iov_base, parts[i].iov_len);
	return __real_pwritev64v2(descriptor, parts, count, offset, flags);
}

int __wrap_setxattr(const char *path, const char *name, const void *value, size_t length, int flags)
{
	touch(value, length);
	return __real_setxattr(path, name, value, length, flags);
}
