/*
 * Copies the sanitizers' reports to a log, on a lab host that has one (test/fixtures/sanitizers.ts). The sanitized
 * programs link this file. A report on stderr is easily lost, and the option log_path fails in a process that has
 * changed its root directory. A shared mapping needs neither a path nor a descriptor.
 */
#include <fcntl.h>
#include <stdbool.h>
#include <stddef.h>
#include <sys/mman.h>
#include <unistd.h>

/* Each host has its own /dev, even within a remote command. */
static const char log_path[] = "/dev/sanitizer-log";

/* The log has a fixed size, and its unused part is zero. */
static volatile char *log_bytes;
static size_t log_size;

__attribute__((constructor)) static void map_log(void)
{
	int file = open(log_path, O_RDWR | O_CLOEXEC);
	if (file < 0)
		return;
	size_t size = (size_t)lseek(file, 0, SEEK_END);
	void *mapping = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
	close(file);
	if (mapping == MAP_FAILED)
		return;
	log_bytes = mapping;
	log_size = size;
}

/* The sanitizers call this with all that they print, so it avoids the string functions that they intercept. */
void __sanitizer_on_print(const char *text)
{
	for (size_t at = 0; at < log_size && *text != '\0'; at += 1) {
		if (log_bytes[at] == '\0')
			log_bytes[at] = *text++;
	}
}

/*
 * A build preloads its hook into the client, which changes the link order. In a lab, LeakSanitizer lacks /proc and
 * ptrace(2), and the remote filesystem would deadlock if it read symbols through its own mount. To resolve an
 * offset in a report, run: addr2line -fe build/native/san/PROGRAM OFFSET
 */
const char *__asan_default_options(void)
{
	bool is_in_lab = access(log_path, F_OK) == 0;
	return is_in_lab ? "verify_asan_link_order=0:detect_leaks=0:symbolize=0" : "verify_asan_link_order=0";
}
