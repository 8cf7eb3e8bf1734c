/* dsh-node ARGUMENT...: runs this installation's Node.js. Scripts start it only this way (installation.h). */
#include "diagnostic.h"
#include "installation.h"

const char program_name[] = "dsh";

int main(int count, char *words[])
{
	if (count > 0)
		become_node(words + 1);
	return EXIT_NOT_FOUND;
}
