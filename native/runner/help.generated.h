/* Generated from the TypeScript definitions by `npm run generate`. Do not edit. */
/* clang-format off */
#ifndef DSH_HELP_H
#define DSH_HELP_H

#define HELP_TEXT \
	"Usage: dshexec <option>\n" \
	"       dshexec <LOCK> <MASK> <COMMAND> [ARGUMENT...]\n" \
	"\n" \
	"The remote helper that dsh starts over ssh. The second form runs one command for\n" \
	"dsh-classic, in the directory of the file LOCK and with umask MASK.\n" \
	"\n" \
	"Modes, which communicate over standard input and output:\n" \
	"      --transport <ACTION> <ID>\n" \
	"                              start, resume or stop the connection ID, which\n" \
	"                              outlives this login and carries the next two modes\n" \
	"      --serve                 run the commands that dsh sends from another node\n" \
	"      --files <UID> <GIDS>    mount the files that dsh forwards from another\n" \
	"                              node; UID and the comma-separated GIDS, primary\n" \
	"                              group first, are the user's IDs on that node\n" \
	"      --tunnel <DAEMON>       relay gossip to a dshd when UDP is blocked; DAEMON\n" \
	"                              selects your single-user cluster (own) or the\n" \
	"                              system-wide cluster (system) (choices: \"own\",\n" \
	"                              \"system\")\n" \
	"      --probe                 run any JavaScript program from standard input;\n" \
	"                              dshctl uses this to check the node, and to start\n" \
	"                              or stop its daemon\n" \
	"\n" \
	"Options:\n" \
	"  -h, --help                  print this help\n" \
	"      --version               print the version\n" \
	"\n" \
	"Examples:\n" \
	"  # Check that a login on h2 finds dshexec\n" \
	"  ssh h2 dshexec --version\n"

#endif
