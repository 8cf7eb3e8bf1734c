/*
 * Runs this installation's Node.js. dsh's own scripts must start Node.js this way; exec_nodejs in installation.h
 * explains why.
 *
 *   dsh-node ARGUMENT...                 passes the arguments to Node.js
 *   dsh-node --script NAME ARGUMENT...   runs dist/NAME under its real path, however dsh-node was reached
 */
#include <string.h>

#include "diagnostic.h"
#include "installation.h"

int main(int argc, char *argv[])
{
	if (argc > 2 && strcmp(argv[1], "--script") == 0)
		exec_script(argv[2], argv + 3);
	if (argc > 0)
		exec_nodejs(argv + 1);
	return EXIT_NOT_FOUND;
}
