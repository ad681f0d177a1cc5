/* "faering offsite list", "fetch" and "restore": the verbs that read the repository. They take no lock in it. */
#include <errno.h>

#include "base/json.h"
#include "base/moment.h"
#include "base/text.h"
#include "cli/backup/target.h"
#include "cli/listing.h"
#include "cli/offsite/verbs.h"
#include "cli/refuse-context.h"
#include "client/fleet/copies.h"
#include "data/offsite/settings.h"
#include "data/offsite/snapshots.h"
#include "data/offsite/unlocked.h"

#define READING_OPTIONS(reading)                                                                                       \
        {"env-file",                                                                                                   \
         0,                                                                                                            \
         OPTION_STRING,                                                                                                \
         "FILE",                                                                                                       \
         NULL,                                                                                                         \
         "the repository's variables (default: those that the cluster has)",                                           \
         &(reading).env_file,                                                                                          \
         NULL},                                                                                                        \
                {"cluster",                                                                                            \
                 0,                                                                                                    \
                 OPTION_STRING,                                                                                        \
                 "NAME",                                                                                               \
                 NULL,                                                                                                 \
                 "the cluster whose snapshots to use, if several clusters share the repository",                       \
                 &(reading).cluster,                                                                                   \
                 NULL},                                                                                                \
                {"at",                                                                                                 \
                 0,                                                                                                    \
                 OPTION_STRING,                                                                                        \
                 "TIME",                                                                                               \
                 NULL,                                                                                                 \
                 "take nothing later than this, such as \"yesterday 14:00\" or 3d",                                    \
                 &(reading).when,                                                                                      \
                 NULL},                                                                                                \
                OFFSITE_IMAGE_OPTION((reading).image)

#define WRITER_OPTION(reading)                                                                                         \
        {"writer",                                                                                                     \
         0,                                                                                                            \
         OPTION_U64,                                                                                                   \
         "NUMBER",                                                                                                     \
         NULL,                                                                                                         \
         "if two clusters have saved under one name: the one that a warning has given this number",                    \
         &(reading).writer,                                                                                            \
         NULL}

/* As verb_read(), and it also reads --at. */
static bool parse(FleetGroup *group, VerbCall *call, const Option *options, OffsiteReading *reading) {
        time_t at;

        if (!verb_read(call, options))
                return false;
        string_list_swap(&call->arguments, &reading->arguments);
        reading->at = INT64_MAX;
        if (!reading->when)
                return true;
        if (moment_parse(reading->when, (time_t)offsite_now(), &at, NULL) < 0) {
                fleet_complain(group, "--at \"%s\": expected a time in the past, such as \"yesterday 14:00\" or 3d",
                               reading->when);
                call->exit_code = CLI_USAGE;
                return false;
        }
        reading->at = at;
        return true;
}

/* ---- list ---- */

static void write_id(const Cell *cell) {
        (void)buffer_printf(cell->text, "%.8s", json_as_text(cell->value));
}

static void write_time(const Cell *cell) {
        cell_put(cell, offsite_snapshot_time(cell->row).text);
}

static void write_age(const Cell *cell) {
        cell_put(cell, offsite_snapshot_age(cell->row).text);
}

static void write_volumes(const Cell *cell) {
        copies_join(cell->value, cell->text);
}

static const Column columns[] = {
        {"SNAPSHOT", .key = "id", .write = write_id},
        {"TIME", .write = write_time},
        {"AGE", .write = write_age},
        {"CLUSTER", .key = "cluster"},
        {"KIND", .key = "kind"},
        {"VOLUMES", .key = "volumes", .write = write_volumes, .empty = "-"},
        {0},
};

int offsite_verb_list(void *group, VerbCall *call) {
        _cleanup_(offsite_reading_deinit) OffsiteReading reading = {.offsite = offsite_of_group(group)};
        bool as_json = false, no_legend = false;
        const Option options[] = {
                READING_OPTIONS(reading), VERB_LEGEND_OPTION(no_legend), VERB_FORM_OPTION(as_json), {0}};
        Error error = ERROR_NONE;
        int r;

        if (!parse(group, call, options, &reading))
                return call->exit_code;
        r = offsite_read_snapshots(&reading, &error);
        if (r < 0)
                return ui_check(fleet_ui(group), r, &error);
        while (json_array_size(reading.snapshots) > 0 &&
               json_int(json_array_get(reading.snapshots, 0), "at") > reading.at)
                (void)json_array_remove(reading.snapshots, 0);
        return as_json ? cli_print_json(reading.snapshots, JSON_COMPACT)
                       : listing_print(&(Listing){.columns = columns, .no_legend = no_legend}, reading.snapshots);
}

/* ---- fetch ---- */

static int fetch(OffsiteReading *reading, const char *path, Error *error) {
        _cleanup_backup_target_ BackupTarget target = BACKUP_TARGET_INIT;
        _cleanup_buffer_ Buffer backup = BUFFER_INIT;
        const json_t *snapshot;
        int r = offsite_read_one_cluster(reading, error) ?: offsite_check_newest(reading, error);

        if (r < 0)
                return r;
        snapshot = offsite_choose_snapshot(reading, "backup", NULL);
        if (!snapshot)
                return error_set(error, -ENOENT,
                                 "the repository has no %sbackup; \"faering offsite list\" shows what it has",
                                 reading->when || reading->cluster || reading->writer ? "such " : "");
        r = backup_target_open(&target, path, error);
        if (r < 0)
                return r;
        r = unlocked_fetch(&reading->offsite.restic, json_text(snapshot, "id"), OFFSITE_BACKUP_FILE, &backup, error);
        if (r < 0)
                return r;
        r = backup_target_write(&target, buffer_slice(&backup), error);
        if (r < 0)
                return r;
        r = backup_target_finish(&target, error);
        if (r == 0)
                (void)fprintf(target.path ? stdout : stderr, "Fetched the backup of %s, which is %s old.\n",
                              offsite_snapshot_time(snapshot).text, offsite_snapshot_age(snapshot).text);
        return r;
}

int offsite_verb_fetch(void *group, VerbCall *call) {
        _cleanup_(offsite_reading_deinit) OffsiteReading reading = {.offsite = offsite_of_group(group)};
        const Option options[] = {READING_OPTIONS(reading), WRITER_OPTION(reading), {0}};
        Error error = ERROR_NONE;

        if (!parse(group, call, options, &reading))
                return call->exit_code;
        return ui_check(fleet_ui(group), fetch(&reading, reading.arguments.items[0], &error), &error);
}

/* ---- restore ---- */

int offsite_verb_restore(void *group, VerbCall *call) {
        _cleanup_(offsite_reading_deinit) OffsiteReading reading = {.offsite = offsite_of_group(group)};
        const Option options[] = {READING_OPTIONS(reading), WRITER_OPTION(reading), {0}};
        Error error = ERROR_NONE;

        if (context_refuse("faering offsite restore", call->argc, call->argv) != 0)
                return CLI_FAILED;
        if (!parse(group, call, options, &reading))
                return call->exit_code;
        return ui_check(fleet_ui(group), offsite_restore(&reading, &error), &error);
}
