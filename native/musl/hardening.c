/* Adds the hardening that a static program gets from glibc but not from musl. */
#include <link.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "diagnostic.h"

_Noreturn void fortify_fail(void)
{
	print_diagnostic("buffer overflow detected");
	abort();
}

static int protect_relro_segment(struct dl_phdr_info *program, size_t size, void *unused)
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

/* Makes the RELRO segment read-only. musl's dynamic linker does this, but its static startup code does not. */
__attribute__((constructor)) static void protect_relocations(void)
{
	dl_iterate_phdr(protect_relro_segment, NULL);
}
