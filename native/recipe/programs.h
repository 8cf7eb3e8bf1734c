/* Recognizes the programs that matter to a build, by their names and by their executable files. */
#ifndef DSH_PROGRAMS_H
#define DSH_PROGRAMS_H

#include <stdbool.h>
#include <stddef.h>

/* A program's role in a build. */
enum program_kind {
	PROGRAM_OTHER,
	/* The driver of GCC or Clang. A name is not enough, so only inspect_executable reports this. */
	PROGRAM_COMPILER,
	/* A shell, an interpreter or a command prefix, which may start a build tool. */
	PROGRAM_LAUNCHER,
	/* A launcher that must not get the build hook, because it changes the user or the root directory. */
	PROGRAM_ISOLATOR,
	/* sccache, whose server runs the compiler outside the build's process tree. */
	PROGRAM_SCCACHE,
	/* dsh or distcc, which places its command itself. */
	PROGRAM_DISTRIBUTOR,
	/*
	 * make, the first of the build tools. The commands that this and the remaining kinds start are recipe
	 * commands.
	 */
	PROGRAM_MAKE,
	PROGRAM_NINJA,
	PROGRAM_CARGO,
	/* ccache, which as a build tool serves hits locally. Only the compiler runs of its misses are distributed. */
	PROGRAM_CCACHE,
	/* dsh-make or dsh-build. */
	PROGRAM_DSH_BUILD,
};

/* What executing a file would start. For a script, this describes its interpreter. */
struct executable {
	enum program_kind kind;
	/* False if the file is missing, unreadable or not executable, or has an unknown format. */
	bool is_valid;
	/* True for a launcher or build tool that can load the build hook. */
	bool accepts_hook;
};

/* Returns the kind of a program name or path, which may have a version suffix and need not end in a NUL. */
enum program_kind classify_program_name(const char *name, size_t length);
/* Returns whether the children of such a program are recipe commands. */
bool is_build_tool(enum program_kind kind);
/* Returns whether such a program only starts work that is placed separately. */
bool delegates_work(enum program_kind kind);
/* Inspects a file, and sees through symbolic links such as /usr/lib/ccache/gcc. */
struct executable inspect_executable(const char *path);

#endif
