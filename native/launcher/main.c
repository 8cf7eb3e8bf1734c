/*
 * dsh-node ARGUMENT...: runs this installation's Node.js. dsh's own scripts must start Node.js this way;
 * exec_nodejs in installation.h explains why.
 */
#include "diagnostic.h"
#include "installation.h"

int main(int argc, char *argv[])
{
	if (argc > 0)
		exec_nodejs(argv + 1);
	return EXIT_NOT_FOUND;
}
