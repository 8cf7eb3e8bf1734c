/* Enters the file server's sandbox, and prints what it can still do there. Run it in an empty directory. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "sandbox.h"

static void report(const char *name, long result)
{
	printf("%s: %s\n", name, result < 0 ? "no" : "yes");
}

int main(void)
{
	char path[64];
	snprintf(path, sizeof path, "/proc/%d/mem", getppid());
	pid_t parent = getppid();
	/* Asks for the version of Landlock. */
	report("Landlock", syscall(444, NULL, 0, 1) - 2);
	enter_sandbox();
	report("rename", mkdir("a", 0700) | mkdir("b", 0700) | rename("a", "b/a"));
	report("other process", open(path, O_RDONLY));
	report("network socket", socket(AF_INET, SOCK_STREAM, 0));
	report("datagram socket", socket(AF_UNIX, SOCK_DGRAM, 0));
	int bound = socket(AF_UNIX, SOCK_STREAM, 0);
	struct sockaddr unnamed = {.sa_family = AF_UNIX};
	report("bind", bind(bound, &unnamed, sizeof unnamed.sa_family));
	report("listen", listen(bound, 1));
	report("connect", connect(bound, &unnamed, sizeof unnamed) < 0 && errno == EPERM ? -1 : 0);
	report("signal", kill(parent, 0));
	report("signal owner", fcntl(STDIN_FILENO, F_SETOWN, parent));
	report("fork", fork());
	report("exec", execl("/bin/true", "true", (char *)NULL));
	return 0;
}
