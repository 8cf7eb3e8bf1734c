/* The protections that glibc gives a static program, and musl does not. */
#include <link.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "diagnostic.h"

_Noreturn void fortify_fail(void)
{
	complain("buffer overflow detected");
	abort();
}

static int protect_segment(struct dl_phdr_info *program, size_t size, void *unused)
{
	uintptr_t page_mask = ~((uintptr_t)sysconf(_SC_PAGESIZE) - 1);
	(void)size;
	(void)unused;
	for (int i = 0; i < program->dlpi_phnum; i += 1) {
		const ElfW(Phdr) *segment = &program->dlpi_phdr[i];
		uintptr_t start = program->dlpi_addr + segment->p_vaddr;
		uintptr_t end = (start + segment->p_memsz) & page_mask;
		if (segment->p_type == PT_GNU_RELRO)
			mprotect((void *)(start & page_mask), end - (start & page_mask), PROT_READ);
	}
	return 0;
}

/* Only musl's dynamic linker makes the RELRO segment read-only; its static start-up code does not. */
__attribute__((constructor)) static void protect_relocations(void)
{
	dl_iterate_phdr(protect_segment, NULL);
}
