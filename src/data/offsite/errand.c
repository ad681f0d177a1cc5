/* The service's side of an errand. */
#include "data/offsite/errand.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/json.h"
#include "base/secret.h"
#include "base/text.h"
#include "base/volume-files.h"
#include "cluster/rules/keys.h"
#include "data/offsite/settings.h"
#include "data/offsite/snapshots.h"
#include "os/disk-reserve.h"

#define ENGINE_VOLUMES "/var/lib/faering/containers/volumes"

enum { ALIVE_SEC = 3 * RESTIC_TICK_SEC, SAID_MAX = 200, NUMBER_TEXT = 24 };

const char *const errand_kind_names[ERRAND_KINDS] = {
        [ERRAND_LOOK] = "look", [ERRAND_LIST] = "list", [ERRAND_IMAGES] = "images", [ERRAND_COPY] = "copy"};

json_t *errand_find_answer(const json_t *notes, const char *machine) {
        const json_t *errand = json_object_get(json_object_get(notes, "errands"), machine);
        json_t *answer = json_object_get(json_object_get(notes, "answers"), machine);

        return errand && str_equals(json_text(errand, "id"), json_text(answer, "id")) ? answer : NULL;
}

bool errand_is_open(const json_t *notes, const char *machine) {
        return json_object_get(json_object_get(notes, "errands"), machine) &&
               !json_flag(errand_find_answer(notes, machine), "ended");
}

int errand_put_choice(const OffsiteReading *reading, json_t *record) {
        json_t *choice = json_pack("{s:s*, s:o*, s:s*, s:o*}", "when", reading->when, "at",
                                   reading->when ? json_integer(reading->at) : NULL, "cluster", reading->cluster,
                                   "writer", reading->writer > 0 ? json_integer((json_int_t)reading->writer) : NULL);

        return json_object_update_new(record, choice) < 0 ? -ENOMEM : 0;
}

int errand_take_choice(const json_t *record, OffsiteReading *reading) {
        if (!reading->when && *json_text(record, "when")) {
                reading->when = strdup(json_text(record, "when"));
                if (!reading->when)
                        return -ENOMEM;
        }
        if (reading->when && str_equals(reading->when, json_text(record, "when")))
                reading->at = json_int(record, "at");
        if (!reading->cluster && *json_text(record, "cluster")) {
                reading->cluster = strdup(json_text(record, "cluster"));
                if (!reading->cluster)
                        return -ENOMEM;
        }
        reading->writer = reading->writer ?: json_amount(record, "writer");
        return 0;
}

/* ---- one errand ---- */

typedef struct OffsiteErrand {
        Ui ui;          /* collects what the work says, for the command */
        System *system; /* borrowed */
        Key key;        /* of the answer */
        json_t *order, *answer;
        OffsiteReading reading;
        OffsiteStage stage;
} OffsiteErrand;

static void errand_deinit(OffsiteErrand *errand) {
        errand->reading.offsite.system = NULL;
        offsite_reading_deinit(&errand->reading);
        offsite_stage_close(&errand->stage);
        json_decref(errand->order);
        json_decref(errand->answer);
}

/* A file's name need not be UTF-8, and a text may have been cut within a character. */
static json_t *make_text(const char *text) {
        _cleanup_free_ char *plain = NULL;
        json_t *json = json_string(text);

        if (json)
                return json;
        plain = strdup(text);
        for (char *byte = plain; byte && *byte; byte++)
                if ((uint8_t)*byte > 127)
                        *byte = '?';
        return json_string(plain);
}

static void collect(const Ui *ui, UiKind kind, const char *text) {
        json_t *list =
                json_object_get(container_of(ui, OffsiteErrand, ui)->answer, kind == UI_PROBLEM ? "warnings" : "said");

        if (json_array_size(list) < SAID_MAX && !json_has_text(list, text))
                (void)json_array_append_new(list, make_text(text));
}

static void say_alive(void *userdata) {
        const OffsiteErrand *errand = userdata;

        (void)service_put(errand->system, errand->key.text, json_pack("{s:s}", "id", json_text(errand->order, "id")),
                          ALIVE_SEC, NULL);
}

/* `name` "" stands for the copies. A directory that does not exist yet will lie on the disk of its parent. */
static int measure_place(json_t *answer, const char *name, const char *directory, DiskMargin margin) {
        _cleanup_free_ char *path = strdup(directory);
        json_t *disks = json_object_get(answer, "disks");
        char disk[NUMBER_TEXT];
        struct stat status = {0};

        if (!path)
                return -ENOMEM;
        while (stat(*path ? path : "/", &status) < 0 && strchr(path, '/'))
                *strrchr(path, '/') = '\0';
        (void)snprintf(disk, sizeof(disk), "%llu", (unsigned long long)status.st_dev);
        if (!json_object_get(disks, disk) &&
            json_object_set_new(disks, disk, json_integer((json_int_t)disk_room_beyond(*path ? path : "/", margin))) <
                    0)
                return -ENOMEM;
        return json_object_set_new(json_object_get(answer, "places"), name, json_string(disk)) < 0 ? -ENOMEM : 0;
}

static int measure_disks(OffsiteErrand *errand) {
        const json_t *names = json_object_get(errand->order, "volumes");
        const char *link = ENGINE_RUN_DIR "/" VOLUMES_LINK, *named = access(link, F_OK) == 0 ? link : ENGINE_VOLUMES;

        if (json_object_update_new(errand->answer, json_pack("{s:{}, s:{}}", "disks", "places")) < 0 ||
            measure_place(errand->answer, "", OFFSITE_COPIES, DISK_MARGIN_COPIES) < 0)
                return -ENOMEM;
        for (size_t i = 0; i < json_array_size(names); i++) {
                const char *name = json_item(names, i);

                if (measure_place(errand->answer, name, name[0] == '/' ? name : named, DISK_MARGIN_RESERVE) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The first call may have to pull restic's image, which takes longer than a probe may. */
static int open_repository(const Restic *restic, Error *error) {
        return restic_run(restic, (const char *const[]){"version", NULL}, NULL, (ResticOutput){0}, error)
                       ?: restic_probe(restic, error);
}

/* The snapshot gets "bytes". One that cannot be measured is still offered: fetching it then says what is wrong. */
static int measure_snapshot(const OffsiteErrand *errand, json_t *snapshot) {
        Error error = ERROR_NONE;
        ResticSize size = {0};

        if (json_object_get(snapshot, "bytes"))
                return 0;
        if (restic_measure(&errand->reading.offsite.restic, json_text(snapshot, "id"), &size, &error) < 0)
                ui_complain(&errand->ui, "warning: the size of the copy %s is unknown: %s", json_text(snapshot, "copy"),
                            error.text);
        return json_object_set_new(snapshot, "bytes", json_integer((json_int_t)size.bytes)) < 0 ? -ENOMEM : 0;
}

static int list_snapshots(OffsiteErrand *errand, Error *error) {
        const json_t *names = json_object_get(errand->order, "volumes");
        json_auto_t *all = NULL, *chosen = json_object();
        OffsiteReading *reading = &errand->reading;
        int r = offsite_read_one_cluster(reading, error) ?: offsite_check_newest(reading, error);

        if (r < 0)
                return r;
        if (json_array_size(reading->snapshots) == 0)
                return error_set(error, -ENOENT, "the repository has no snapshots of this cluster");
        r = offsite_read_volumes(reading, &all, error);
        if (r < 0)
                return r;
        for (size_t i = 0; i < json_array_size(names); i++) {
                json_t *snapshot = offsite_choose_snapshot(reading, "copy", json_item(names, i));

                if (snapshot && (measure_snapshot(errand, snapshot) < 0 ||
                                 json_object_set(chosen, json_item(names, i), snapshot) < 0))
                        return -ENOMEM;
        }
        offsite_note_contents(reading);
        return json_object_set(errand->answer, "snapshots", chosen) < 0 ? -ENOMEM : 0;
}

static int fetch_copy(OffsiteErrand *errand, Error *error) {
        const json_t *snapshot = json_object_get(errand->order, "snapshot");
        const char *id = json_text(snapshot, "id");
        _cleanup_free_ char *copy = NULL;
        int r;

        if (!*id || id[strspn(id, "0123456789abcdef")] || !snapshot_copy_is_valid(json_text(snapshot, "copy")))
                return error_set(error, -EBADMSG, "the errand names no snapshot");
        r = offsite_fetch_copy(&errand->reading, &errand->stage, snapshot, &copy, error);
        if (r < 0)
                return r;
        return json_object_set_new(errand->answer, "copy", json_string(copy)) < 0 ? -ENOMEM : 0;
}

/* The service's own settings count, unless the errand names a bundle with others. */
static int take_settings(OffsiteErrand *errand, const Offsite *service, Error *error) {
        const char *bundle = json_text(errand->order, "bundle");
        _cleanup_secret_ Buffer text = BUFFER_INIT;
        Offsite *offsite = &errand->reading.offsite;
        int r = 0;

        if (*bundle)
                r = offsite_unseal(offsite->fleet, bundle, OFFSITE_SETTINGS_FILE, &text, error)
                            ?: offsite_settings_parse(buffer_text(&text), &offsite->settings, error);
        else
                offsite->settings = json_incref(service->settings);
        if (r < 0)
                return r;
        offsite->restic = (Restic){.is_service = true, .tick = say_alive, .userdata = errand};
        offsite_prepare_restic(offsite);
        return errand_take_choice(errand->order, &errand->reading);
}

static int work(OffsiteErrand *errand, const Offsite *service, Error *error) {
        const ErrandKind kind = (ErrandKind)json_word(errand->order, "kind", errand_kind_names, ERRAND_KINDS);
        OffsiteReading *reading = &errand->reading;
        int r = offsite_stage_open(&errand->stage, error);

        if (r < 0)
                return r;
        /* A machine that cannot read the repository can still be a home. */
        if (kind == ERRAND_LOOK && measure_disks(errand) < 0)
                return -ENOMEM;
        r = take_settings(errand, service, error);
        if (r < 0)
                return r;
        switch (kind) {
        case ERRAND_LOOK:
                return open_repository(&reading->offsite.restic, error);
        case ERRAND_LIST:
                return list_snapshots(errand, error);
        case ERRAND_IMAGES:
                return offsite_read_one_cluster(reading, error)
                               ?: offsite_restore_images(&reading->offsite, reading->snapshots, reading->at,
                                                         OFFSITE_STAGE, error);
        case ERRAND_COPY:
                return fetch_copy(errand, error);
        default:
                return error_set(error, -ENOTSUP, "it runs a release that does not know this errand; upgrade it");
        }
}

int errand_run(Offsite *offsite, const char *machine, Error *error) {
        json_t *order = json_object_get(json_object_get(offsite->notes, "errands"), machine);
        _cleanup_(errand_deinit) OffsiteErrand errand = {
                .ui = {.program = offsite->ui->program, .write = collect, .flush = offsite->ui->flush},
                .system = offsite->system,
                .key = key_in(key_in(OFFSITE_MACHINE_KEYS, machine).text, OFFSITE_ANSWER_NAME),
                .order = json_incref(order),
                .answer = json_pack("{s:s, s:b, s:[], s:[]}", "id", json_text(order, "id"), "ended", true, "said",
                                    "warnings"),
                .reading = {.offsite = {.fleet = offsite->fleet,
                                        .system = offsite->system,
                                        .notes = json_incref(offsite->notes)},
                            .at = INT64_MAX},
                .stage = OFFSITE_STAGE_INIT,
        };
        Error failure = {"out of memory"};
        int r;

        if (!errand.answer)
                return -ENOMEM;
        errand.reading.offsite.ui = &errand.ui;
        say_alive(&errand);
        r = work(&errand, offsite, &failure);
        if (fleet_error_may_pass(r)) /* as just after a boot. The service pauses, and begins again */
                return error_set(error, r, "%s", failure.text);
        if (r < 0 && json_object_set_new(errand.answer, "failure", make_text(failure.text)) < 0)
                return -ENOMEM;
        return service_put(offsite->system, errand.key.text, json_incref(errand.answer), 0, error);
}
