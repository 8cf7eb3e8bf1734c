/* Runs each input against a new file server in the sandbox, and passes the server's coverage to libFuzzer. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "descriptors.h"
#include "diagnostic.h"
#include "fuzz.h"
#include "server/session/serve.h"
#include "harness.h"

/* The bounds of the edge counters of -fsanitize=fuzzer, as the linker defines them. NULL without that option. */
extern uint8_t __start___sancov_cntrs[] __attribute__((weak)), __stop___sancov_cntrs[] __attribute__((weak));

static const char tree_root[] = "/tree";

/* The memory that all three processes share. */
static struct exchange {
	struct step steps[STEPS_MAX];
	size_t step_count;
	/* True if the file server has exited in the normal way. */
	_Atomic bool has_exited;
	uint8_t counters[];
} * exchange;
static size_t counter_count;
/*
 * The socket between the fuzzer and the driver. The fuzzer sends one byte per input, and gets a NUL byte back, or the
 * text of a finding.
 */
static int driver_socket;
/* In the file server, its connection to the remote node. Otherwise 0. */
static int node_socket;

/* Returns the options for AddressSanitizer, whose default quarantine of 256 MiB would slow down each fork. */
const char *__asan_default_options(void)
{
	return "quarantine_size_mb=4";
}

/* The wrappers to which the linker redirects the file server's calls (--wrap). */

int __wrap_start_remote_shell(char *const argv[])
{
	(void)argv;
	return node_socket;
}

__attribute__((no_sanitize("address"))) _Noreturn void __wrap__exit(int status)
{
	if (node_socket != 0 && status == 0) {
		/* How often an edge ran depends on the scheduling of threads, so report only whether it did. */
		for (size_t i = 0; i < counter_count; i += 1)
			exchange->counters[i] = __start___sancov_cntrs[i] != 0;
		exchange->has_exited = true;
		/* Let the driver continue, because the kernel takes long to free an inotify instance. */
		close(STDIN_FILENO);
		close(STDOUT_FILENO);
	}
	_Exit(status);
}

static _Noreturn void become_file_server(int wire, int control)
{
	static char home[] = HOME_DIRECTORY;
	dup2(control, STDIN_FILENO);
	dup2(control, STDOUT_FILENO);
	int retained[] = {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO, wire};
	close_descriptors_except(retained, sizeof retained / sizeof retained[0]);
	confine_to(tree_root);
	node_socket = wire;
	if (counter_count > 0)
		memset(__start___sancov_cntrs, 0, counter_count);
	_Exit(run_server((char *[]){home, home, NULL}, false));
}

static void run_input(void)
{
	int wire[2], control[2];
	create_tree(tree_root);
	check(socketpair(AF_UNIX, SOCK_STREAM, 0, wire), "socketpair");
	check(socketpair(AF_UNIX, SOCK_STREAM, 0, control), "socketpair");
	exchange->has_exited = false;
	if (check(fork(), "fork") == 0)
		become_file_server(wire[1], control[1]);
	close(wire[1]);
	close(control[1]);
	struct session session = {
		.wire = {.input = wire[0], .output = wire[0]},
		.control = control[0],
		.directory = check(open("." WORKING_DIRECTORY, O_PATH), WORKING_DIRECTORY),
	};
	start_session(&session);
	if (look_up_path(&session, WORKING_DIRECTORY) == 0)
		fail("the file server refuses valid requests, so fuzzing would prove nothing");
	for (size_t i = 0; i < exchange->step_count && !session.has_ended && !session.is_out_of_step; i += 1)
		run_step(&session, &exchange->steps[i]);
	end_session(&session);
	if (!exchange->has_exited)
		fail("the file server has crashed");
	check_and_remove_tree(tree_root);
}

static _Noreturn void run_driver(void)
{
	char byte;
	signal(SIGCHLD, SIG_IGN);
	signal(SIGPIPE, SIG_IGN);
	check(mkdir(tree_root, 0755), tree_root);
	while (read(STDIN_FILENO, &byte, 1) == 1) {
		run_input();
		check(write(STDOUT_FILENO, "", 1), "write");
	}
	_Exit(0);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	int ends[2];
	(void)argc, (void)argv;
	counter_count = (uintptr_t)__stop___sancov_cntrs - (uintptr_t)__start___sancov_cntrs;
	exchange = mmap(NULL, sizeof *exchange + counter_count, PROT_READ | PROT_WRITE,
	                MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	check(exchange == MAP_FAILED ? -1 : socketpair(AF_UNIX, SOCK_STREAM, 0, ends), "create the exchange");
	if (fork_sandbox(ends[1]))
		run_driver();
	close(ends[1]);
	driver_socket = ends[0];
	return 0;
}

/* Waits for the driver. If it exits instead of finishing the input, prints its output and aborts. */
static void wait_for_driver(void)
{
	struct buffer output = {0};
	ssize_t length;
	while ((length = recv(driver_socket, buffer_reserve(&output, 4096), 4096, 0)) > 0 ||
	       (length < 0 && errno == EINTR)) {
		buffer_commit(&output, length > 0 ? (size_t)length : 0);
		if (length > 0 && buffer_front(&output)[buffer_length(&output) - 1] == '\0') {
			buffer_free(&output);
			return;
		}
	}
	check(write(STDERR_FILENO, buffer_front(&output), buffer_length(&output)), "write");
	abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length)
{
	size_t count = length / sizeof(struct step);
	exchange->step_count = count < STEPS_MAX ? count : STEPS_MAX;
	memcpy(exchange->steps, bytes, exchange->step_count * sizeof(struct step));
	send(driver_socket, "", 1, MSG_NOSIGNAL);
	wait_for_driver();
	if (counter_count > 0)
		memcpy(__start___sancov_cntrs, exchange->counters, counter_count);
	return 0;
}
