/* Locks the segments that come from files and are never written. The heap stays as it is, so that it can shrink. */
#include "daemon/resident.h"

#include <link.h>
#include <stddef.h>
#include <sys/mman.h>

static int lock_object(struct dl_phdr_info *object, size_t size, void *userdata) {
        (void)size;
        (void)userdata;
        for (size_t i = 0; i < object->dlpi_phnum; i++) {
                const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
                const uintptr_t start = object->dlpi_addr + segment->p_vaddr;

                if (segment->p_type == PT_LOAD && !(segment->p_flags & PF_W))
                        (void)mlock2((const void *)start, segment->p_memsz, MLOCK_ONFAULT);
        }
        return 0;
}

void resident_keep_code(void) {
        (void)dl_iterate_phdr(lock_object, NULL);
}
