/* Reads and writes the records of transfers. */
#include "fleet/copy/transfer.h"

#include <errno.h>

#include "base/json-write.h"
#include "base/json.h"
#include "fleet/pair/record.h"
#include "fleet/unit/volume-name.h"

enum { ATTEMPTS_MAX = 1000 };

/* Of a recovery by itself until the old home is fenced for good. Version 0.3.0 would go on without checking that. */
enum { UNFENCED_FORMAT = 2 };

/* Of a part. Version 0.4.0 would switch it alone. */
enum { PART_FORMAT = 3 };

/* Of one that changes mirrored volumes. Version 0.4.0 would take them for plain ones. */
enum { PAIR_FORMAT = 4 };

const char *const transfer_kind_names[TRANSFER_KINDS] = {
        [TRANSFER_COPY] = "copy",
        [TRANSFER_MOVE] = "move",
        [TRANSFER_REWIND] = "rewind",
        [TRANSFER_RECOVER] = "recover",
        [TRANSFER_DISCARD] = "discard",
        [TRANSFER_MIRROR] = "mirroring",
        [TRANSFER_UNMIRROR] = "unmirroring",
};

const char *const transfer_step_names[TRANSFER_STEPS] = {
        [STEP_QUEUED] = "queued",       [STEP_CLEARING] = "clearing",
        [STEP_SENDING] = "sending",     [STEP_STOPPING] = "stopping",
        [STEP_FINISHING] = "finishing", [STEP_SWITCHING] = "switching",
        [STEP_UNDOING] = "undoing",     [STEP_PROVING] = "proving",
        [STEP_DROPPING] = "dropping",   [STEP_SETTING_ASIDE] = "setting-aside",
        [STEP_SWEEPING] = "sweeping",   [STEP_DONE] = "done",
        [STEP_FAILED] = "failed",       [STEP_WAITING] = "waiting",
};

const char *const job_state_names[JOB_STATES] = {
        [JOB_RUNNING] = "running", [JOB_DONE] = "done", [JOB_FAILED] = "failed"};

VolumeRecord transfer_record_before(const Transfer *transfer, const char *name) {
        return volume_record_from_json(json_object_get(transfer->volumes, name));
}

static bool is_sound_part(const Transfer *transfer) {
        const char *name;
        json_t *source;

        if (!transfer_is_part(transfer))
                return transfer->step != STEP_WAITING && !transfer->parts && !transfer->sources;
        if (transfer->kind != TRANSFER_REWIND && transfer->kind != TRANSFER_RECOVER)
                return false;
        json_object_foreach (transfer->sources, name, source)
                if (volume_name_check(json_as_text(source), NULL) < 0)
                        return false;
        if (transfer_follows(transfer))
                return copy_id_is_valid(transfer->lead) && !transfer->parts;
        return json_is_array(transfer->parts);
}

static bool is_sound(const Transfer *transfer) {
        const char *name;
        json_t *value;

        if (!is_sound_part(transfer))
                return false;
        if (transfer_has_pair(transfer) ? !pair_name_is_valid(transfer->pair) || transfer_is_part(transfer)
                                        : transfer_changes_mirroring(transfer))
                return false;
        if (!copy_id_is_valid(transfer->id) || transfer->kind == TRANSFER_KINDS || transfer->step == TRANSFER_STEPS ||
            transfer->reason == COPY_REASONS || (*transfer->copy && !copy_id_is_valid(transfer->copy)) ||
            transfer->generation > VOLUME_GENERATION_MAX || !copy_volumes_are_valid(transfer->volumes))
                return false;
        if (!transfer_replaces_data(transfer) || transfer->step == STEP_QUEUED || transfer_has_ended(transfer))
                return true;
        json_object_foreach (transfer->volumes, name, value)
                if (transfer_record_before(transfer, name).state >= VOLUME_UNREADABLE)
                        return false;
        return *transfer->to && transfer->generation > 0;
}

/* The highest format that a record of this sort may have. */
static unsigned newest_format(const Transfer *transfer) {
        if (transfer_has_pair(transfer))
                return PAIR_FORMAT;
        if (transfer_is_part(transfer))
                return PART_FORMAT;
        return transfer_is_automatic(transfer) ? UNFENCED_FORMAT : COPY_FORMAT;
}

int transfer_from_json(json_t *json, Transfer *ret) {
        const Transfer transfer = {
                .json = json,
                .id = json_text(json, "id"),
                .kind = (TransferKind)json_word(json, "kind", transfer_kind_names, TRANSFER_KINDS),
                .step = (TransferStep)json_word(json, "step", transfer_step_names, TRANSFER_STEPS),
                .from = json_text(json, "from"),
                .to = json_text(json, "to"),
                .copy = json_text(json, "copy"),
                .reason = (CopyReason)json_word(json, "reason", copy_reason_names, COPY_REASONS),
                .generation = json_amount(json, "generation"),
                .epoch = json_text(json, "epoch"),
                .attempts = (unsigned)min_of(json_amount(json, "attempts"), (uint64_t)ATTEMPTS_MAX),
                .problem = json_text(json, "problem"),
                .by = json_text(json, "by"),
                .volumes = json_object_get(json, "volumes"),
                .lost_from = json_amount(json, "lostFromMsec"),
                .lost_until = json_amount(json, "lostUntilMsec"),
                .is_for_illness = json_flag(json, "illness"),
                .lead = json_text(json, "lead"),
                .parts = json_object_get(json, "parts"),
                .sources = json_object_get(json, "sources"),
                .pair = json_text(json, "pair"),
                .pair_generation = json_amount(json, "pairGeneration"),
                .leaves_pair = json_flag(json, "leaves"),
        };

        if (json_amount(json, "format") > newest_format(&transfer))
                return -EPROTONOSUPPORT;
        if (!is_sound(&transfer))
                return -EBADMSG;
        json_incref(json);
        *ret = transfer;
        return 0;
}

int transfer_read(const char *text, Transfer *ret) {
        json_auto_t *json = json_loads(text, 0, NULL);

        return transfer_from_json(json, ret);
}

/* Writes nothing for NULL. */
static int write_member(JsonWriter *json, const char *key, const json_t *value) {
        _cleanup_free_ char *text = value ? json_dumps(value, JSON_COMPACT) : NULL;

        if (!text)
                return value ? -ENOMEM : 0;
        json_key(json, key);
        json_write_raw(json, slice_from(text));
        return 0;
}

int transfer_write(const Transfer *transfer, Buffer *to) {
        const bool is_fenced =
                transfer_is_automatic(transfer) && transfer->step != STEP_QUEUED && transfer->step != STEP_STOPPING;
        JsonWriter json = json_writer(to);

        json_begin_object(&json);
        json_field_u64(&json, "format", is_fenced ? COPY_FORMAT : newest_format(transfer));
        json_field_string(&json, "id", transfer->id);
        json_field_string(&json, "kind", transfer_kind_names[transfer->kind]);
        json_field_string(&json, "step", transfer_step_names[transfer->step]);
        json_field_string(&json, "from", transfer->from);
        json_field_string(&json, "to", transfer->to);
        json_field_string(&json, "copy", transfer->copy);
        json_field_string(&json, "reason", copy_reason_names[transfer->reason]);
        json_field_u64(&json, "generation", transfer->generation);
        json_field_string(&json, "epoch", transfer->epoch);
        json_field_u64(&json, "attempts", transfer->attempts);
        json_field_string(&json, "problem", transfer->problem);
        json_field_string(&json, "by", transfer->by ?: "");
        if (transfer_is_automatic(transfer)) {
                json_field_u64(&json, "lostFromMsec", transfer->lost_from);
                json_field_u64(&json, "lostUntilMsec", transfer->lost_until);
        }
        if (transfer->is_for_illness)
                json_field_bool(&json, "illness", true);
        if (transfer_is_part(transfer))
                json_field_string(&json, "lead", transfer->lead);
        if (transfer_has_pair(transfer)) {
                json_field_string(&json, "pair", transfer->pair);
                json_field_u64(&json, "pairGeneration", transfer->pair_generation);
                json_field_bool(&json, "leaves", transfer->leaves_pair);
        }
        if (write_member(&json, "parts", transfer->parts) < 0 ||
            write_member(&json, "sources", transfer->sources) < 0 ||
            write_member(&json, "volumes", transfer->volumes) < 0)
                return -ENOMEM;
        json_end_object(&json);
        return buffer_failed(to);
}

void transfer_deinit(Transfer *transfer) {
        json_decref(transfer->json);
        *transfer = (Transfer){0};
}

const char *transfer_former_home(const Transfer *transfer) {
        const char *name;
        json_t *record;

        json_object_foreach (transfer->volumes, name, record)
                if (*json_text(record, "machine") && !str_equals(json_text(record, "machine"), transfer->to))
                        return json_text(record, "machine");
        return "";
}

json_t *transfer_describe_place(const Transfer *transfer) {
        return transfer_has_pair(transfer)
                       ? json_pack("{ss,sb}", "pair", transfer->pair, "leaves", transfer->leaves_pair)
                       : NULL;
}

const char *transfer_worker(const Transfer *transfer) {
        if (transfer_hands_over(transfer))
                return "";
        switch (transfer->step) {
        case STEP_CLEARING:
        case STEP_SWEEPING:
                return transfer->to;
        case STEP_SENDING:
        case STEP_FINISHING:
        case STEP_DROPPING:
                return transfer->from;
        case STEP_SETTING_ASIDE:
                return transfer_former_home(transfer);
        default:
                return "";
        }
}
