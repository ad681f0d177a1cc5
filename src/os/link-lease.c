/* The table is a BPF map, and the filter a BPF program that is short enough to be written without a compiler. */
#include "os/link-lease.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <stdio.h>
#include <sys/syscall.h>

#include "base/util.h"
#include "os/file.h"
#include "os/link.h"

#define NAME "faering_lease"

enum { ADDRESSES_MAX = 16384, ID_TEXT_SIZE = 16, OFFSETS_MAX = 256 };

/* The kernel wants all bytes of the union zeroed that the command does not use. */
static union bpf_attr *cleared(union bpf_attr *attributes) {
        return memset(attributes, 0, sizeof(*attributes));
}

static int call_bpf(enum bpf_cmd command, union bpf_attr *attributes) {
        const long r = syscall(SYS_bpf, command, attributes, sizeof(*attributes));

        return r < 0 ? -errno : (int)r;
}

/* ---- the table ---- */

static int describe(int table, struct bpf_map_info *info) {
        union bpf_attr attributes;

        memset(info, 0, sizeof(*info));
        cleared(&attributes)->info.bpf_fd = (uint32_t)table;
        attributes.info.info_len = sizeof(*info);
        attributes.info.info = (uintptr_t)info;
        return call_bpf(BPF_OBJ_GET_INFO_BY_FD, &attributes);
}

int link_leases_open(const char *file, Error *error) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        _cleanup_close_ int table = -1;
        struct bpf_map_info info;
        union bpf_attr attributes;
        uint64_t id = 0;
        int r = file_read(file, ID_TEXT_SIZE, &text, error);

        if (r < 0)
                return r;
        (void)str_parse_u64(slice_trim(buffer_text(&text)), UINT32_MAX, &id); /* no map has the ID 0 */
        cleared(&attributes)->map_id = (uint32_t)id;
        table = call_bpf(BPF_MAP_GET_FD_BY_ID, &attributes);
        r = table < 0 ? table : describe(table, &info);
        if (r < 0 || !str_equals(info.name, NAME))
                return error_set_errno(error, r < 0 ? r : -ENOENT, "cannot open the kernel's table of leases");
        return take_fd(table);
}

/* The filter reads the kernel's own clock, from which that of a time namespace can differ by any amount. */
static bool has_shifted_clock(void) {
        _cleanup_buffer_ Buffer offsets = BUFFER_INIT;

        return file_read("/proc/self/timens_offsets", OFFSETS_MAX, &offsets, NULL) >= 0 && buffer_string(&offsets) &&
               strpbrk(buffer_string(&offsets), "123456789");
}

int link_leases_create(const char *file, Error *error) {
        _cleanup_close_ int table = -1;
        struct bpf_map_info info;
        union bpf_attr attributes;
        char id[ID_TEXT_SIZE];
        int r;

        if (has_shifted_clock())
                return error_set(error, -EOPNOTSUPP, "this machine's clock is shifted by a time namespace");
        cleared(&attributes)->map_type = BPF_MAP_TYPE_HASH;
        attributes.key_size = sizeof(uint32_t);
        attributes.value_size = sizeof(uint64_t);
        attributes.max_entries = ADDRESSES_MAX;
        attributes.map_flags = BPF_F_NO_PREALLOC;
        memcpy(attributes.map_name, NAME, sizeof(NAME));
        table = call_bpf(BPF_MAP_CREATE, &attributes);
        r = table < 0 ? table : describe(table, &info);
        if (r < 0)
                return error_set_errno(error, r, "the kernel refuses a BPF map for the leases");
        (void)snprintf(id, sizeof(id), "%u\n", info.id);
        r = file_replace(file, 0600, slice_from(id), false, error);
        return r < 0 ? r : take_fd(table);
}

int link_leases_set(int table, uint32_t address, Usec until, Error *error) {
        const uint64_t nanoseconds = until * 1000;
        union bpf_attr attributes;
        int r;

        cleared(&attributes)->map_fd = (uint32_t)table;
        attributes.key = (uintptr_t)&address;
        attributes.value = (uintptr_t)&nanoseconds;
        r = call_bpf(BPF_MAP_UPDATE_ELEM, &attributes);
        return r < 0 ? error_set_errno(error, r, "the kernel refuses a lease") : 0;
}

/* ---- the filter ---- */

/*
 * A pause must look like a lossy network, so that connections go on afterwards. Without ARP, and with TC_ACT_SHOT,
 * senders would get errors instead.
 */
static int load_filter(int table, uint32_t address) {
        enum { PASS = 12, DROP = 14, KEY = -4 }; /* two places in the program, and one on its stack */
        const struct bpf_insn program[] = {
                /* if (packet->protocol == ARP) goto pass */
                [0] = {BPF_LDX | BPF_MEM | BPF_W, BPF_REG_2, BPF_REG_1, offsetof(struct __sk_buff, protocol), 0},
                [1] = {BPF_JMP | BPF_JEQ | BPF_K, BPF_REG_2, 0, PASS - 2, htons(ETH_P_ARP)},
                /* deadline = lookup(table, &address); if (!deadline) goto drop */
                [2] = {BPF_ST | BPF_MEM | BPF_W, BPF_REG_10, 0, KEY, (int32_t)address},
                [3] = {BPF_LD | BPF_DW, BPF_REG_1, BPF_PSEUDO_MAP_FD, 0, table}, /* it takes two places */
                [5] = {BPF_ALU64 | BPF_MOV | BPF_X, BPF_REG_2, BPF_REG_10, 0, 0},
                [6] = {BPF_ALU64 | BPF_ADD, BPF_REG_2, 0, 0, KEY},
                [7] = {BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_map_lookup_elem},
                [8] = {BPF_JMP | BPF_JEQ | BPF_K, BPF_REG_0, 0, DROP - 9, 0},
                /* if (now() >= *deadline) goto drop */
                [9] = {BPF_LDX | BPF_MEM | BPF_DW, BPF_REG_6, BPF_REG_0, 0, 0},
                [10] = {BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_ktime_get_boot_ns},
                [11] = {BPF_JMP | BPF_JGE | BPF_X, BPF_REG_0, BPF_REG_6, DROP - 12, 0},
                [PASS] = {BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, TC_ACT_UNSPEC},
                [PASS + 1] = {BPF_JMP | BPF_EXIT, 0, 0, 0, 0},
                [DROP] = {BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, TC_ACT_STOLEN},
                [DROP + 1] = {BPF_JMP | BPF_EXIT, 0, 0, 0, 0},
        };
        union bpf_attr attributes;

        cleared(&attributes)->prog_type = BPF_PROG_TYPE_SCHED_CLS;
        attributes.insns = (uintptr_t)program;
        attributes.insn_cnt = ARRAY_SIZE(program);
        attributes.license = (uintptr_t)"Apache-2.0";
        memcpy(attributes.prog_name, NAME, sizeof(NAME));
        return call_bpf(BPF_PROG_LOAD, &attributes);
}

int link_leases_bind(int table, const char *link, uint32_t address, Error *error) {
        _cleanup_close_ int filter = -EAGAIN;

        while (filter == -EAGAIN) /* a signal has interrupted the kernel's verifier */
                filter = load_filter(table, address);
        if (filter < 0)
                return error_set_errno(error, filter, "the kernel refuses the BPF program of a lease");
        return link_add_filter(link, filter, error);
}
