/* Generated from the command-line definitions by `npm run generate`. Do not edit. */
/* clang-format off */
#ifndef DSH_HELP_H
#define DSH_HELP_H

#define HELP_TEXT \
	"Usage: dshexec <option>\n" \
	"       dshexec <LOCK> <MASK> <COMMAND> [ARGUMENT...]\n" \
	"\n" \
	"The remote side of dsh, which starts it over ssh. The second form runs one\n" \
	"command for dsh-classic, in the directory of the file LOCK and with umask MASK.\n" \
	"\n" \
	"Services on standard input and output:\n" \
	"      --serve              run commands for the caller's agent\n" \
	"      --files <UID> <GID>  mount the filesystem of the caller, who has these IDs\n" \
	"                           locally\n" \
	"      --tunnel <DAEMON>    relay gossip to a dshd where UDP is blocked (choices:\n" \
	"                           \"own\", \"system\")\n" \
	"      --probe              run the JavaScript program that dshctl sends to check\n" \
	"                           the node, or to start or stop its daemon\n" \
	"\n" \
	"Options:\n" \
	"  -h, --help               print this help\n" \
	"      --version            print the version\n" \
	"\n" \
	"Examples:\n" \
	"  # Check that a login on h2 finds dshexec\n" \
	"  ssh h2 dshexec --version\n"

#endif
