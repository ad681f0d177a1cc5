/*
 * Reads /proc/drbd of DRBD 8.4, which never waits for a disk or for the network. A device has a line such as
 *
 *      7: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C s---F-
 *
 * During a resynchronisation, one of the next lines has "sync'ed: 12.5%".
 */
#include "fleet/pair/device.h"

#include <errno.h>
#include <stdio.h>

enum { LINE_MAX_LENGTH = 160, WORD_SIZE = 24, FLAGS_LENGTH = 6 };

const char *const pair_role_names[PAIR_ROLES] = {"Unknown", "Secondary", "Primary"};
const char *const pair_link_names[PAIR_LINKS] = {"StandAlone", "WFConnection", "Connected", "SyncSource", "SyncTarget"};
const char *const pair_disk_names[PAIR_DISKS] = {"Diskless", "Inconsistent", "Outdated",
                                                 "DUnknown", "Consistent",   "UpToDate"};

/* The other words for each state. */
static const char *const link_synonyms[PAIR_LINKS] = {
        [PAIR_LINK_SEARCHING] =
                "Disconnecting Unconnected Timeout BrokenPipe NetworkFailure ProtocolError TearDown WFReportParams",
        [PAIR_LINK_CONNECTED] = "VerifyS VerifyT",
        [PAIR_LINK_SOURCE] = "StartingSyncS WFBitMapS PausedSyncS Ahead",
        [PAIR_LINK_TARGET] = "StartingSyncT WFBitMapT WFSyncUUID PausedSyncT Behind",
};
static const char *const disk_synonyms[PAIR_DISKS] = {[PAIR_DISK_NONE] = "Attaching Failed Negotiating"};

/* -1: the word is not known. `synonyms` may be NULL. */
static int find_word(const char *word, const char *const *names, const char *const *synonyms, int count) {
        for (int i = 0; i < count; i++) {
                if (str_equals(word, names[i]))
                        return i;
                if (synonyms && synonyms[i] && slice_find_word(slice_from(synonyms[i]), ' ', slice_from(word)) >= 0)
                        return i;
        }
        return -1;
}

static int parse_words(const char *line, DrbdState *ret) {
        char link[WORD_SIZE], roles[2][WORD_SIZE], disks[2][WORD_SIZE];
        const char *flags = strrchr(line, ' ');
        int found[5];

        if (str_equals(line, "cs:Unconfigured")) { /* the device exists, and has neither disk nor network */
                *ret = (DrbdState){.role = PAIR_ROLE_SECONDARY, .peer_disk = PAIR_DISK_UNKNOWN};
                return 0;
        }
        if (sscanf(line, "cs:%23s ro:%23[^/]/%23s ds:%23[^/]/%23s", link, roles[0], roles[1], disks[0], disks[1]) != 5)
                return -EBADMSG;
        if (!flags || strlen(flags + 1) != FLAGS_LENGTH || (flags[1] != 'r' && flags[1] != 's'))
                return -EBADMSG;
        found[0] = find_word(roles[0], pair_role_names, NULL, PAIR_ROLES);
        found[1] = find_word(roles[1], pair_role_names, NULL, PAIR_ROLES);
        found[2] = find_word(link, pair_link_names, link_synonyms, PAIR_LINKS);
        found[3] = find_word(disks[0], pair_disk_names, disk_synonyms, PAIR_DISKS);
        found[4] = find_word(disks[1], pair_disk_names, disk_synonyms, PAIR_DISKS);
        for (size_t i = 0; i < ARRAY_SIZE(found); i++)
                if (found[i] < 0)
                        return -EBADMSG;
        *ret = (DrbdState){.role = (PairRole)found[0],
                           .peer_role = (PairRole)found[1],
                           .link = (PairLink)found[2],
                           .disk = (PairDisk)found[3],
                           .peer_disk = (PairDisk)found[4],
                           .is_frozen = flags[1] == 's'};
        return 0;
}

/* `rest` follows the device's line. */
static unsigned parse_percent(Slice rest) {
        static const char label[] = "sync'ed:";
        Slice line, number;
        uint64_t percent;

        while (rest.data && slice_split(&rest, '\n', &line) && !memmem(line.data, line.length, " cs:", 4)) {
                const char *at = memmem(line.data, line.length, label, strlen(label));

                if (!at)
                        continue;
                at += strlen(label);
                line = (Slice){at, (size_t)(line.data + line.length - at)};
                if (slice_split(&line, '.', &number) && str_parse_u64(slice_trim(number), 100, &percent) >= 0)
                        return (unsigned)percent;
        }
        return 0;
}

int drbd_state_parse(Slice text, unsigned minor, DrbdState *ret) {
        Slice line;

        while (text.data && slice_split(&text, '\n', &line)) {
                char words[LINE_MAX_LENGTH];
                uint64_t number;
                Slice head;

                if (!slice_split(&line, ':', &head) || !line.data ||
                    str_parse_u64(slice_trim(head), UINT32_MAX, &number) < 0 || number != minor)
                        continue;
                line = slice_trim(line);
                if (line.length >= sizeof(words))
                        return -EBADMSG;
                memcpy(words, line.data, line.length);
                words[line.length] = '\0';
                if (parse_words(words, ret) < 0)
                        return -EBADMSG;
                ret->percent = parse_percent(text);
                return 0;
        }
        *ret = (DrbdState){0};
        return 0;
}
