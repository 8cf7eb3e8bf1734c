/* Classifies programs by a table of names, and reads the headers of scripts and ELF files. */
#include "programs.h"

#include <fcntl.h>
#include <limits.h>
#include <link.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "command-words.h"

enum {
	SEGMENTS_MAX = 32,
	DYNAMIC_ENTRIES_MAX = 64,
	STRING_TABLE_BYTES_MAX = 16384,
	INTERPRETER_DEPTH_MAX = 4
};

/* Refers to the ELF header of the program or library that contains this code. The linker defines this symbol. */
extern const ElfW(Ehdr) __ehdr_start __attribute__((visibility("hidden")));

static const char *const names_by_kind[] = {
	[PROGRAM_LAUNCHER] = "sh ash bash dash ksh mksh zsh csh tcsh fish perl python ruby node "
			     "env nice ionice nohup timeout time flock xargs find stdbuf taskset setarch "
			     "setsid prlimit chrt numactl cmake ctest rustup",
	[PROGRAM_ISOLATOR] = "sudo doas su runuser chroot unshare bwrap fakeroot docker podman ssh",
	[PROGRAM_SCCACHE] = "sccache",
	[PROGRAM_DISTRIBUTOR] = "dsh distcc icecc",
	[PROGRAM_MAKE] = "make gmake gnumake remake",
	[PROGRAM_NINJA] = "ninja ninja-build",
	[PROGRAM_CARGO] = "cargo",
	[PROGRAM_CCACHE] = "ccache",
	[PROGRAM_DSH_BUILD] = "dsh-make dsh-build",
};

static struct word strip_directory_and_version(const char *name, size_t length)
{
	struct word base = word_basename((struct word){name, length});
	while (base.length > 0 && strchr("0123456789.-", base.text[base.length - 1]) != NULL)
		base.length -= 1;
	return base;
}

enum program_kind classify_program_name(const char *name, size_t length)
{
	struct word base = strip_directory_and_version(name, length);
	for (enum program_kind kind = PROGRAM_LAUNCHER; kind <= PROGRAM_DSH_BUILD; kind += 1)
		if (is_word_in(base, names_by_kind[kind]))
			return kind;
	return PROGRAM_OTHER;
}

bool delegates_work(enum program_kind kind)
{
	return is_build_tool(kind) || kind == PROGRAM_DISTRIBUTOR;
}

bool is_build_tool(enum program_kind kind)
{
	return kind >= PROGRAM_MAKE;
}

/* What the headers of a native ELF file say. */
struct elf_traits {
	bool is_dynamic;
	/* True if the program needs GCC's AddressSanitizer, which aborts unless it is the first library. */
	bool needs_asan;
	/* True for GNU make, which exports the functions of its plugin interface, whatever its file is called. */
	bool is_make;
};

static void read_string_table(int file, const ElfW(Phdr) * dynamic, size_t base_address,
                              struct elf_traits *traits)
{
	ElfW(Dyn) entries[DYNAMIC_ENTRIES_MAX] = {0};
	char strings[STRING_TABLE_BYTES_MAX];
	size_t offset = 0, size = 0;
	if (pread(file, entries, sizeof entries, (off_t)dynamic->p_offset) < 0)
		return;
	for (size_t i = 0; i < DYNAMIC_ENTRIES_MAX && entries[i].d_tag != DT_NULL; i += 1) {
		offset = entries[i].d_tag == DT_STRTAB ? entries[i].d_un.d_ptr - base_address : offset;
		size = entries[i].d_tag == DT_STRSZ ? entries[i].d_un.d_val : size;
	}
	traits->needs_asan = pread(file, strings, 7, (off_t)(offset + entries[0].d_un.d_val)) == 7 &&
	                     memcmp(strings, "libasan", 7) == 0;
	traits->is_make = size <= sizeof strings &&
	                  pread(file, strings, size, (off_t)offset) == (ssize_t)size &&
	                  memmem(strings, size, "gmk_expand", sizeof "gmk_expand") != NULL;
}

static struct elf_traits read_elf_traits(int file, const ElfW(Ehdr) * header)
{
	ElfW(Phdr) segments[SEGMENTS_MAX] = {0};
	struct elf_traits traits = {0};
	if (header->e_ident[EI_CLASS] != __ehdr_start.e_ident[EI_CLASS] ||
	    header->e_machine != __ehdr_start.e_machine ||
	    pread(file, segments, sizeof segments, (off_t)header->e_phoff) < 0)
		return traits;
	for (size_t i = 0; i < header->e_phnum && i < SEGMENTS_MAX; i += 1) {
		traits.is_dynamic |= segments[i].p_type == PT_INTERP;
		if (segments[i].p_type == PT_DYNAMIC)
			read_string_table(file, &segments[i], segments[0].p_vaddr - segments[0].p_offset,
			                  &traits);
	}
	return traits;
}

static enum program_kind classify_real_path(int file)
{
	char link[32], target[PATH_MAX];
	snprintf(link, sizeof link, "/proc/self/fd/%d", file);
	ssize_t length = readlink(link, target, sizeof target);
	if (length < 0)
		return PROGRAM_OTHER;
	struct word base = strip_directory_and_version(target, (size_t)length);
	/* The name may start with a target, as in x86_64-linux-gnu-gcc. */
	const char *dash = memrchr(base.text, '-', base.length);
	if (is_word_in(dash != NULL ? suffix_from(base, dash + 1) : base,
	               "gcc g++ c++ gfortran clang clang++"))
		return PROGRAM_COMPILER;
	return classify_program_name(target, (size_t)length);
}

static struct executable inspect_elf(int file, const char *path, const ElfW(Ehdr) * header)
{
	struct elf_traits traits = read_elf_traits(file, header);
	/* A multi-call program, such as busybox or rustup, goes by the name of its link. */
	enum program_kind kind = traits.is_make ? PROGRAM_MAKE : classify_program_name(path, strlen(path));
	if (kind == PROGRAM_OTHER)
		kind = classify_real_path(file);
	bool wants_hook = kind == PROGRAM_LAUNCHER || (is_build_tool(kind) && kind != PROGRAM_DSH_BUILD);
	return (struct executable){kind, .is_valid = true,
	                           .accepts_hook = wants_hook && traits.is_dynamic && !traits.needs_asan};
}

static struct executable inspect_at_depth(const char *path, int depth)
{
	union {
		char text[256];
		ElfW(Ehdr) elf;
	} header = {0};
	struct executable executable = {0};
	int file = access(path, X_OK) == 0 ? open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC) : -1;
	if (file < 0)
		return executable;
	if (pread(file, &header, sizeof header - 1, 0) > 0 && memcmp(&header, ELFMAG, SELFMAG) == 0)
		executable = inspect_elf(file, path, &header.elf);
	close(file);
	if (executable.is_valid || memcmp(&header, "#!", 2) != 0 || depth == INTERPRETER_DEPTH_MAX)
		return executable;
	char *interpreter = header.text + 2 + strspn(header.text + 2, " \t");
	interpreter[strcspn(interpreter, " \t\n")] = '\0';
	return inspect_at_depth(interpreter, depth + 1);
}

struct executable inspect_executable(const char *path)
{
	return inspect_at_depth(path, 0);
}
