#include "store/raft/readonly.h"

#include <errno.h>
#include <string.h>

#include "base/array.h"

void raft_reads_deinit(RaftReads *reads) {
        free(reads->memory);
        *reads = (RaftReads){.max = reads->max};
}

void raft_reads_clear(RaftReads *reads) {
        reads->start = reads->length = 0;
}

int raft_reads_add(RaftReads *reads, const RaftRead *read) {
        if (reads->length >= reads->max)
                return 0;
        if (reads->start + reads->length == reads->capacity && reads->start > reads->capacity / 2) {
                memmove(reads->memory, reads->memory + reads->start, reads->length * sizeof(RaftRead));
                reads->start = 0;
        }
        if (array_reserve(&reads->memory, &reads->capacity, reads->start + reads->length + 1) < 0)
                return -ENOMEM;
        reads->memory[reads->start + reads->length++] = *read;
        return 1;
}

bool raft_reads_take(RaftReads *reads, uint64_t round, RaftRead *ret_read) {
        if (reads->length == 0 || reads->memory[reads->start].round > round)
                return false;
        *ret_read = reads->memory[reads->start++];
        if (--reads->length == 0)
                reads->start = 0;
        return true;
}
