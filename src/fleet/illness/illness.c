/* The words of illnesses, their stored form, and the table of what they harm. */
#include "fleet/illness/illness.h"

#include <assert.h>
#include <errno.h>

#include "base/json.h"
#include "base/text.h"

enum { FORMAT = 1 };

static const char *const kind_words[ILLNESS_KINDS] = {
        [ILLNESS_DISK_FAILED] = "disk-failed",
        [ILLNESS_DISK_READ_ONLY] = "disk-read-only",
        [ILLNESS_DISK_HANGS] = "disk-hangs",
        [ILLNESS_DISK_FULL] = "disk-full",
        [ILLNESS_ENGINE_SILENT] = "engine-silent",
        [ILLNESS_ENGINE_FAILING] = "engine-failing",
        [ILLNESS_TUNNEL] = "tunnel",
        [ILLNESS_PACKET_LOSS] = "packet-loss",
        [ILLNESS_STALLING] = "stalling",
        [ILLNESS_FLAPPING] = "flapping",
};

/* In the order of the bits of DiskUse. */
static const char *const disk_words[] = {"store", "system", "volumes"};

const char *illness_phrase(IllnessSet set) {
        static const char *const phrases[ILLNESS_KINDS] = {
                [ILLNESS_DISK_FAILED] = "has a disk that has failed",
                [ILLNESS_DISK_READ_ONLY] = "has a disk that has gone read-only",
                [ILLNESS_DISK_HANGS] = "has a disk that hangs",
                [ILLNESS_DISK_FULL] = "has a full disk",
                [ILLNESS_ENGINE_SILENT] = "has a container engine that does not answer",
                [ILLNESS_ENGINE_FAILING] = "cannot start containers",
                [ILLNESS_TUNNEL] = "reaches no other machine through its tunnel",
                [ILLNESS_PACKET_LOSS] = "loses many packets",
                [ILLNESS_STALLING] = "keeps stalling",
                [ILLNESS_FLAPPING] = "keeps dropping out of the cluster",
        };

        assert(set != 0 && set < ILLNESS_BIT(ILLNESS_KINDS));
        return phrases[__builtin_ctz(set)];
}

/* ---- the stored form ---- */

static void write_words(unsigned bits, const char *const *words, size_t count, const char *key, JsonWriter *json) {
        json_field_array(json, key);
        for (size_t i = 0; i < count; i++)
                if (bits >> i & 1)
                        json_write_string(json, slice_from(words[i]));
        json_end_array(json);
}

static unsigned read_words(const json_t *array, const char *const *words, size_t count) {
        unsigned bits = 0;

        for (size_t i = 0; i < count; i++)
                if (json_has_text(array, words[i]))
                        bits |= 1U << i;
        return bits;
}

void illness_set_write(IllnessSet set, const char *key, JsonWriter *json) {
        write_words(set, kind_words, ILLNESS_KINDS, key, json);
}

IllnessSet illness_set_read(const json_t *words) {
        return read_words(words, kind_words, ILLNESS_KINDS);
}

void illness_write_members(const Illness *illness, JsonWriter *json) {
        illness_set_write(illness->ill, "ill", json);
        write_words(illness->disks, disk_words, ARRAY_SIZE(disk_words), "disks", json);
        json_field_string(json, "path", illness->path);
        json_field_string(json, "detail", illness->detail);
        json_field_bool(json, "recovering", illness->is_recovering);
        json_field_bool(json, "moves", !illness->only_reports);
}

int illness_write(const Illness *illness, Buffer *to) {
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_u64(&json, "format", FORMAT);
        illness_write_members(illness, &json);
        illness_set_write(illness->suspected, "suspected", &json);
        json_field_bool(&json, "storeless", illness->is_storeless);
        json_end_object(&json);
        return buffer_failed(to);
}

int illness_read(const char *text, Illness *ret) {
        json_auto_t *object = json_loads(text, 0, NULL);

        if (json_amount(object, "format") != FORMAT)
                return -EBADMSG;
        *ret = (Illness){
                .ill = illness_set_read(json_object_get(object, "ill")),
                .suspected = illness_set_read(json_object_get(object, "suspected")),
                .disks = read_words(json_object_get(object, "disks"), disk_words, ARRAY_SIZE(disk_words)),
                .is_recovering = json_flag(object, "recovering"),
                .is_storeless = json_flag(object, "storeless"),
                .only_reports = !json_flag(object, "moves"),
        };
        TEXT_COPY(ret->path, json_text(object, "path"));
        TEXT_COPY(ret->detail, json_text(object, "detail"));
        return 0;
}

/* The texts are left out, because they may not survive the way through JSON unchanged, and decide nothing. */
bool illness_equals(const Illness *a, const Illness *b) {
        return a->ill == b->ill && a->suspected == b->suspected && a->disks == b->disks &&
               a->is_recovering == b->is_recovering && a->is_storeless == b->is_storeless &&
               a->only_reports == b->only_reports;
}

/* ---- what follows from it ---- */

IllnessSet illness_harms(const Illness *illness, Duty duty) {
        static const IllnessSet unsteady = ILLNESS_BIT(ILLNESS_STALLING) | ILLNESS_BIT(ILLNESS_FLAPPING);
        static const IllnessSet lossy = ILLNESS_BIT(ILLNESS_PACKET_LOSS), silent = ILLNESS_BIT(ILLNESS_ENGINE_SILENT);
        /* Without their engine, containers cannot look up names, and the entrance's rules go out of date. */
        static const struct {
                IllnessSet always, by_disk;
                unsigned disks;
        } table[] = {
                [DUTY_SERVICE] = {unsteady | lossy | silent, ILLNESSES_OF_DISK, DISK_SYSTEM},
                [DUTY_NETWORKED] = {unsteady | ILLNESSES_OF_NETWORK | silent, ILLNESSES_OF_DISK, DISK_SYSTEM},
                [DUTY_START] = {unsteady | ILLNESSES_OF_NETWORK | ILLNESSES_OF_ENGINE, ILLNESSES_OF_DISK, DISK_SYSTEM},
                [DUTY_DATA] = {unsteady | ILLNESSES_OF_NETWORK, ILLNESSES_OF_DISK, DISK_SYSTEM},
                [DUTY_ADDRESS] = {unsteady | ILLNESSES_OF_NETWORK | silent, ILLNESSES_OF_BROKEN_DISK, DISK_SYSTEM},
                [DUTY_LEAD] = {unsteady | lossy, ILLNESSES_OF_DISK, DISK_SYSTEM | DISK_STORE},
        };
        IllnessSet harms = table[duty].always;

        if (illness->disks & table[duty].disks)
                harms |= table[duty].by_disk;
        if (illness->is_storeless)
                harms |= ILLNESSES_OF_DISK;
        return illness->ill & harms;
}

bool illness_has_broken(const Illness *illness, unsigned disks) {
        return illness->ill & ILLNESSES_OF_BROKEN_DISK && illness->disks & disks;
}

bool illness_may_keep_containers(const Illness *illness) {
        return illness->ill & (ILLNESSES_OF_BROKEN_DISK | ILLNESS_BIT(ILLNESS_ENGINE_SILENT));
}

/*
 * Machines that share a cause, such as one hypervisor or one firewall, fall ill a few seconds apart. So first signs of
 * the same illness count against the other machine, too. A slow machine is still better than one without a disk.
 */
bool illness_is_better(const Illness *to, const Illness *from, IllnessSet harms) {
        const IllnessSet shared = to->ill | to->suspected;

        if (shared & ILLNESSES_OF_ENGINE)
                return false;
        if (harms & ILLNESSES_OF_BROKEN_DISK)
                return !(to->ill & ILLNESSES_OF_DISK) && !(to->suspected & harms & ILLNESSES_OF_BROKEN_DISK);
        return !(to->ill & ~from->ill) && harms & ~shared;
}

IllnessSet illness_blame(IllnessSet harms) {
        const IllnessSet full = ILLNESS_BIT(ILLNESS_DISK_FULL);

        if (harms & full && !(harms & ILLNESSES_OF_BROKEN_DISK)) /* a full disk also keeps containers from starting */
                return full;
        return harms && !(harms & ~ILLNESSES_OF_OVERLOAD) ? ILLNESSES_OF_OVERLOAD : 0;
}
