/*
 * Keeps socket forwarding from bypassing a command's own Landlock sandbox. The broker makes forwarded connections
 * itself, so the kernel does not apply the process's rules, and there is no way to query them. So once a command has
 * a ruleset for connections, every process that could be subject to it gets no forwarded connections.
 */
#include "landlock.h"

#include "descendants.h"
#include "process-memory.h"

static bool has_no_new_privs(const struct call *call)
{
	char status[STATUS_BYTES];
	return *read_status_field(call->proc, call->thread_id, "\nNoNewPrivs:\t", status) != '0';
}

static void record_ruleset(const struct call *call, struct landlock_use *use)
{
	struct {
		uint64_t files, network;
	} handled = {0};
	size_t length = call->arguments[1] < sizeof handled ? call->arguments[1] : sizeof handled;
	bool is_read = read_process_memory(call->thread_id, call->arguments[0], &handled, length);
	use->restricts_unix |= !is_read || handled.files & LANDLOCK_ACCESS_FS_RESOLVE_UNIX;
	use->restricts_tcp |= !is_read || handled.network & LANDLOCK_ACCESS_NET_CONNECT_TCP;
}

void handle_landlock_call(const struct call *call, struct landlock_use *use)
{
	if (call->kind == CALL_LANDLOCK_CREATE_RULESET)
		record_ruleset(call, use);
	else
		use->is_privileged |= !has_no_new_privs(call);
	respond(call, LEAVE_TO_KERNEL);
}

bool may_be_landlocked(const struct call *call)
{
	const struct landlock_use *use = &call->landlock;
	bool has_ruleset = call->address.any.sa_family == AF_UNIX ? use->restricts_unix : use->restricts_tcp;
	return has_ruleset && (use->is_privileged || has_no_new_privs(call));
}
