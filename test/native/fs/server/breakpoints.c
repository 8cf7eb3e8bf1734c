/*
 * Linked into the file server for interleavings.test.ts. Stops before and after each statx(2) until the test, which
 * listens on DSH_TEST_BREAKPOINTS, lets it continue.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

int __real_statx(int directory, const char *name, int flags, unsigned mask, struct statx *status);

static int test_socket;

/* Runs before main, because the file server's sandbox forbids new connections. */
__attribute__((constructor)) static void connect_to_test(void)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	snprintf(address.sun_path, sizeof address.sun_path, "%s", getenv("DSH_TEST_BREAKPOINTS"));
	test_socket = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (connect(test_socket, (struct sockaddr *)&address, sizeof address) < 0)
		abort();
}

static void wait_for_test(void)
{
	int error = errno;
	char byte = 0;
	if (write(test_socket, &byte, 1) != 1 || read(test_socket, &byte, 1) != 1)
		abort();
	errno = error;
}

int __wrap_statx(int directory, const char *name, int flags, unsigned mask, struct statx *status)
{
	wait_for_test();
	int result = __real_statx(directory, name, flags, mask, status);
	wait_for_test();
	return result;
}
