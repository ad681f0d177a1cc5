/* "faering offsite list", "fetch" and "restore": the verbs that read the repository. They take no lock in it. */
#include <errno.h>

#include "base/json.h"
#include "base/moment.h"
#include "base/text.h"
#include "cli/backup/target.h"
#include "cli/confirm.h"
#include "cli/listing.h"
#include "cli/offsite/restore-all.h"
#include "cli/refuse-context.h"
#include "client/fleet/copies.h"
#include "data/offsite/settings.h"
#include "data/offsite/snapshots.h"

int offsite_read_at(OffsiteReading *reading) {
        time_t at;

        reading->at = INT64_MAX;
        if (!reading->when)
                return CLI_OK;
        if (moment_parse(reading->when, (time_t)offsite_now(), &at, NULL) < 0) {
                ui_complain(reading->offsite.ui,
                            "--at \"%s\": expected a time in the past, such as \"yesterday 14:00\" or 3d",
                            reading->when);
                return CLI_USAGE;
        }
        reading->at = at;
        return CLI_OK;
}

/* As verb_read(), and it also reads --at. */
static bool parse(VerbCall *call, const Option *options, OffsiteReading *reading) {
        if (!verb_read(call, options))
                return false;
        string_list_swap(&call->arguments, &reading->arguments);
        call->exit_code = offsite_read_at(reading);
        return call->exit_code == CLI_OK;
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
                OFFSITE_READING_OPTIONS(reading), VERB_LEGEND_OPTION(no_legend), VERB_FORM_OPTION(as_json), {0}};
        Error error = ERROR_NONE;
        int r;

        if (!parse(call, options, &reading))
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
        int r = offsite_fetch_backup(reading, &backup, &snapshot, error);

        if (r < 0)
                return r;
        r = backup_target_open(&target, path, error);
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
        const Option options[] = {OFFSITE_READING_OPTIONS(reading), OFFSITE_WRITER_OPTION(reading), {0}};
        Error error = ERROR_NONE;

        if (!parse(call, options, &reading))
                return call->exit_code;
        return ui_check(fleet_ui(group), fetch(&reading, reading.arguments.items[0], &error), &error);
}

/* ---- restore ---- */

int offsite_verb_restore(void *group, VerbCall *call) {
        _cleanup_(offsite_reading_deinit) OffsiteReading reading = {.offsite = offsite_of_group(group)};
        bool all = false, dry_run = false, yes = false;
        const Option options[] = {
                {"all", 0, OPTION_SWITCH, NULL, NULL,
                 "in a restored cluster: spread all volumes over its machines, and start the applications", &all, NULL},
                OFFSITE_READING_OPTIONS(reading),
                OFFSITE_WRITER_OPTION(reading),
                {"dry-run", 0, OPTION_SWITCH, NULL, NULL, "with --all: only show the plan", &dry_run, NULL},
                {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &yes, NULL},
                {0},
        };
        Error error = ERROR_NONE;

        if (!parse(call, options, &reading))
                return call->exit_code;
        if (all && reading.arguments.length > 0)
                return fleet_refuse(group, "give either --all or the names of volumes");
        if (all)
                return offsite_restore_all(group, &reading,
                                           dry_run ? RESTORE_ONLY_SHOWS
                                           : yes   ? RESTORE_GOES_ON
                                                   : RESTORE_ASKS);
        if (dry_run)
                return fleet_refuse(group, "--dry-run needs --all. Without that, no volume is changed anyway");
        if (context_refuse("faering offsite restore", call->argc, call->argv) != 0)
                return CLI_FAILED;
        return ui_check(fleet_ui(group), offsite_restore(&reading, &error), &error);
}
