/*
 * dsh-files: lets commands on other machines use the caller's files.
 *
 *   dsh-files serve HOME SHELL...   on the caller's machine; the agent starts it for each node
 *   dsh-files mount USER GROUP      on the node, by `dshexec --files`; the numbers are the caller's
 */
#include <stdlib.h>
#include <string.h>

#include "diagnostic.h"
#include "installation.h"
#include "mount/mount.h"
#include "serve/server.h"

const char program_name[] = "dsh-files";

int main(int count, char *words[])
{
	hold_installation();
	if (count > 3 && strcmp(words[1], "serve") == 0)
		return serve(words + 2);
	if (count == 4 && strcmp(words[1], "mount") == 0)
		return mount_files((uid_t)strtoul(words[2], NULL, 10), (gid_t)strtoul(words[3], NULL, 10));
	complain("expected serve HOME SHELL... or mount USER GROUP");
	return EXIT_NOT_STARTED;
}
