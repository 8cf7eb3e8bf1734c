#include "directory-check.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

static bool print_file(const char *path)
{
	char bytes[65536];
	ssize_t length = 0;
	int file = open(path, O_RDONLY | O_CLOEXEC);
	while (file >= 0 && (length = read(file, bytes, sizeof bytes)) > 0)
		fwrite(bytes, 1, (size_t)length, stdout);
	close(file);
	return file >= 0 && length == 0;
}

static bool print_place(void)
{
	struct utsname kernel;
	if (uname(&kernel) < 0)
		return false;
	puts(kernel.machine);
	bool is_known = print_file("/proc/sys/kernel/random/boot_id");
	/* The sockets by which programs ask sssd for users, who may be in a directory service. */
	if (access("/var/lib/sss/pipes", F_OK) == 0)
		puts("/var/lib/sss");
	/* Each line is a path, such as that of local scratch. Most nodes name none. */
	if (print_file("/etc/dsh/directories"))
		puts("");
	return is_known && print_file("/proc/self/mountinfo");
}

int describe_directory(char *const arguments[])
{
	struct stat found;
	const char *path = arguments[0], *mark = arguments[1];
	/* chdir(2) mounts what is mounted on demand; stat(2) does not. Single files can be mounted as well. */
	bool is_there =
		chdir(path) == 0 ? stat(".", &found) == 0 : errno == ENOTDIR && stat(path, &found) == 0;
	if (!is_there || (mark != NULL && mark[0] != '\0' && unlink(mark) != 0))
		return 1;
	printf("%ju %ju\n", (uintmax_t)found.st_dev, (uintmax_t)found.st_ino);
	bool is_told = mark == NULL || mark[0] != '\0' || print_place();
	return is_told && fflush(stdout) == 0 ? 0 : 1;
}

void proofs_open(struct proofs *proofs)
{
	*proofs = (struct proofs){.mounts = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC)};
}

/* The kernel reports each change once: proc(5). */
static bool have_mounts_changed(int mounts)
{
	struct pollfd watched = {.fd = mounts, .events = POLLPRI};
	return poll(&watched, 1, 0) > 0;
}

bool is_proof_valid(struct proofs *proofs, uint64_t proof)
{
	if (have_mounts_changed(proofs->mounts))
		proofs->least = proofs->newest + 1;
	if (proof > proofs->newest)
		proofs->newest = proof;
	return proof >= proofs->least;
}
