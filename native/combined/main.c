/*
 * dsh-runner: dshexec-serve, dsh-files and dsh-transport in one file, so that a new host gets the C library once. The
 * installer links it under all three names (packaging/host/install-runner.sh).
 */
#include <string.h>

/* Declares the programs' main functions, which the Makefile renames. */
int fs_main(int argc, char *argv[]);
int runner_main(int argc, char *argv[]);
int transport_main(int argc, char *argv[]);

int main(int argc, char *argv[])
{
	const char *slash = argc > 0 ? strrchr(argv[0], '/') : NULL;
	const char *name = slash != NULL ? slash + 1 : "";
	if (strcmp(name, "dsh-files") == 0)
		return fs_main(argc, argv);
	if (strcmp(name, "dsh-transport") == 0)
		return transport_main(argc, argv);
	return runner_main(argc, argv);
}
