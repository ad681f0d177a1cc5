/* "faering offsite list", "fetch" and "restore": the verbs that read the repository. They take no lock in it. */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "app/names.h"
#include "base/encode.h"
#include "base/json.h"
#include "base/moment.h"
#include "base/text.h"
#include "cli/backup/target.h"
#include "cli/context/verbs.h"
#include "cli/files/files.h"
#include "cli/fleet/volumes.h"
#include "cli/group.h"
#include "cli/offsite/offsite.h"
#include "cli/offsite/settings.h"
#include "cli/offsite/snapshots.h"
#include "fleetclient/copies.h"
#include "os/file.h"

/* fleet passes over this name, and a rename within one directory cannot cross file systems. */
#define STAGE OFFSITE_COPIES "/.offsite"

enum { NOTICE_SEC = 30, LOOK_MSEC = 250 };

/* What "restore" has done for a copy. */
typedef enum Outcome {
        OUTCOME_RESTORED,
        OUTCOME_READ,   /* the cluster has the copy, and the repository's is whole */
        OUTCOME_UNREAD, /* the cluster has the copy */
} Outcome;

typedef struct Reading {
        Offsite offsite;
        StringList arguments;
        char *env_file, *image, *cluster, *when;
        int64_t at;
        json_t *snapshots;
} Reading;

static void reading_deinit(Reading *reading) {
        offsite_deinit(&reading->offsite);
        string_list_deinit(&reading->arguments);
        free(reading->env_file);
        free(reading->image);
        free(reading->cluster);
        free(reading->when);
        json_decref(reading->snapshots);
}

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
                 "whose snapshots, if several clusters share the repository",                                          \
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

/* 0, -1 after --help, or the exit code. */
static int parse(Reading *reading, const FilesUsage *usage, int argc, char **argv) {
        FleetGroup *group = reading->offsite.group;
        const int code = files_parse(group, usage, argc, argv, &reading->arguments);
        time_t at;

        reading->at = INT64_MAX;
        if (code != 0 || !reading->when)
                return code;
        if (moment_parse(reading->when, (time_t)offsite_now(), &at, NULL) < 0) {
                fleet_complain(group, "--at \"%s\": expected a time in the past, such as \"yesterday 14:00\" or 3d",
                               reading->when);
                return CLI_USAGE;
        }
        reading->at = at;
        return 0;
}

/* Without a name from the user or the settings, it reads the snapshots of all clusters. */
static int read_snapshots(Reading *reading, Error *error) {
        Offsite *offsite = &reading->offsite;
        const int r = offsite_load_settings(offsite, reading->env_file, reading->image, error);
        const char *own = json_text(json_object_get(offsite->notes, "settings"), "cluster");

        return r
                       ?: restic_snapshots(&offsite->restic,
                                           reading->cluster
                                                   ?: *own ? own
                                                           : NULL,
                                           &reading->snapshots, error);
}

static int check_one_cluster(const Reading *reading, Error *error) {
        json_auto_t *names = json_array();
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < json_array_size(reading->snapshots); i++)
                if (app_list_add(names, json_text(json_array_get(reading->snapshots, i), "cluster")) < 0)
                        return -ENOMEM;
        if (json_array_size(names) <= 1)
                return 0;
        copies_join(names, &text);
        return error_set(error, -EINVAL,
                         "the repository has snapshots of several clusters, the most recent first: %s. Choose one with "
                         "--cluster",
                         text_of(&text));
}

static CopiesText time_of(const json_t *snapshot) {
        json_auto_t *copy = json_pack("{s:I}", "at", json_int(snapshot, "at") * 1000);

        return copies_time(copy);
}

static CopiesText age_of(const json_t *snapshot) {
        return copies_span((uint64_t)max_of(offsite_now() - json_int(snapshot, "at"), 0));
}

/* ---- list ---- */

static int print_list(const json_t *snapshots, bool legend) {
        static const char *const header[] = {"SNAPSHOT", "TIME", "AGE", "CLUSTER", "KIND", "VOLUMES"};
        _cleanup_table_ Table table = {0};

        table_init(&table, ARRAY_SIZE(header));
        for (size_t i = 0; i < ARRAY_SIZE(header); i++)
                if (table_add(&table, header[i]) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < json_array_size(snapshots); i++) {
                const json_t *snapshot = json_array_get(snapshots, i);
                _cleanup_buffer_ Buffer volumes = BUFFER_INIT;
                char id[sizeof("01234567")];

                TEXT_COPY(id, json_text(snapshot, "id"));
                copies_join(json_object_get(snapshot, "volumes"), &volumes);
                if (table_add(&table, id) < 0 || table_add(&table, time_of(snapshot).text) < 0 ||
                    table_add(&table, age_of(snapshot).text) < 0 ||
                    table_add(&table, json_text(snapshot, "cluster")) < 0 ||
                    table_add(&table, json_text(snapshot, "kind")) < 0 ||
                    table_add(&table, buffer_length(&volumes) > 0 ? text_of(&volumes) : "-") < 0)
                        return -ENOMEM;
        }
        table_print(&table, TABLE_SPACES, legend);
        return 0;
}

int offsite_verb_list(void *group, int argc, char **argv) {
        _cleanup_(reading_deinit) Reading reading = {.offsite.group = group};
        bool as_json = false, no_legend = false;
        const Option options[] = {READING_OPTIONS(reading),
                                  {"no-legend", 0, OPTION_SWITCH, NULL, NULL, "omit the header line", &no_legend, NULL},
                                  VERB_FORM_OPTION(as_json),
                                  {0}};
        Error error = ERROR_NONE;
        const int code = parse(&reading, &(FilesUsage){.options = options}, argc, argv);
        int r;

        if (code != 0)
                return max_of(code, 0);
        r = read_snapshots(&reading, &error);
        if (r < 0)
                return service_end(group, r, &error);
        while (json_array_size(reading.snapshots) > 0 &&
               json_int(json_array_get(reading.snapshots, 0), "at") > reading.at)
                (void)json_array_remove(reading.snapshots, 0);
        return as_json ? cli_print_json(json_incref(reading.snapshots))
                       : service_end(group, print_list(reading.snapshots, !no_legend), &error);
}

/* ---- fetch ---- */

static int fetch(Reading *reading, const char *path, Error *error) {
        _cleanup_backup_target_ BackupTarget target = BACKUP_TARGET_INIT;
        const json_t *snapshot;
        int r = read_snapshots(reading, error) ?: check_one_cluster(reading, error);

        if (r < 0)
                return r;
        snapshot = snapshots_find(reading->snapshots, "backup", NULL, reading->at);
        if (!snapshot)
                return error_set(error, -ENOENT,
                                 "the repository has no %sbackup; \"faering offsite list\" shows what it has",
                                 reading->when || reading->cluster ? "such " : "");
        r = backup_target_open(&target, path, error);
        if (r < 0)
                return r;
        r = restic_run(&reading->offsite.restic,
                       (const char *const[]){"dump", "--no-lock", "--quiet", json_text(snapshot, "id"),
                                             OFFSITE_BACKUP_FILE, NULL},
                       NULL, (ResticOutput){.fd = &target.fd}, error)
                    ?: backup_target_finish(&target, error);
        if (r == 0)
                (void)fprintf(target.path ? stdout : stderr, "Fetched the backup of %s, which is %s old.\n",
                              time_of(snapshot).text, age_of(snapshot).text);
        return r;
}

int offsite_verb_fetch(void *group, int argc, char **argv) {
        _cleanup_(reading_deinit) Reading reading = {.offsite.group = group};
        const Option options[] = {READING_OPTIONS(reading), {0}};
        Error error = ERROR_NONE;
        const int code = parse(&reading, &(FilesUsage){options, 1, 1}, argc, argv);

        return code != 0 ? max_of(code, 0)
                         : service_end(group, fetch(&reading, reading.arguments.items[0], &error), &error);
}

/* ---- restore ---- */

/* Adds the snapshot of a volume to `chosen`, by the ID of its copy. *ret_found: there is one. */
static int choose(const Reading *reading, const char *volume, json_t *chosen, bool *ret_found) {
        json_t *snapshot = snapshots_find(reading->snapshots, "copy", volume, reading->at);

        *ret_found = snapshot;
        return snapshot && json_object_set(chosen, json_text(snapshot, "copy"), snapshot) < 0 ? -ENOMEM : 0;
}

/* Without names, it takes the volumes whose data the cluster lacks. */
static int choose_copies(const Reading *reading, const json_t *all, json_t *chosen, Error *error) {
        const json_t *volume;
        bool found;
        size_t i;

        for (i = 0; i < reading->arguments.length; i++) {
                if (choose(reading, reading->arguments.items[i], chosen, &found) < 0)
                        return -ENOMEM;
                if (!found)
                        return error_set(
                                error, -ENOENT,
                                "the repository has no %scopy of %s; \"faering offsite list\" shows what it has",
                                reading->when ? "such " : "", reading->arguments.items[i]);
        }
        json_array_foreach (reading->arguments.length > 0 ? NULL : json_object_get(all, "volumes"), i, volume) {
                if (str_equals(json_text(volume, "state"), "ready"))
                        continue;
                if (choose(reading, json_text(volume, "name"), chosen, &found) < 0)
                        return -ENOMEM;
                if (!found)
                        fleet_complain(reading->offsite.group, "warning: the repository has no %scopy of %s",
                                       reading->when ? "such " : "", json_text(volume, "name"));
        }
        return 0;
}

/* The cluster's entry for one of the snapshot's volumes, or NULL. */
static json_t *find_volume(json_t *all, const json_t *snapshot) {
        const json_t *value;
        const char *name;

        json_object_foreach (json_object_get(snapshot, "volumes"), name, value)
                if (fleet_find_volume(all, name))
                        return fleet_find_volume(all, name);
        return NULL;
}

static bool is_listed(json_t *all, const json_t *snapshot, const char *id) {
        const json_t *volume = find_volume(all, snapshot);

        return json_flag(
                copies_find(volume ? json_object_get(volume, "copies") : json_object_get(all, "loneCopies"), id),
                "present");
}

/* Whether the snapshot is the newest data of a volume that waits for it. fleet would delete any other copy at once. */
static bool continues_history(json_t *all, const json_t *snapshot) {
        const json_t *volume = find_volume(all, snapshot);

        return volume && !str_equals(json_text(volume, "state"), "ready") &&
               json_int(offsite_copy_of(volume), "at") / 1000 <= json_int(snapshot, "at");
}

/* Marks the copy as set aside. The removal of a volume deletes the copies of earlier generations, so it gets a later one. */
static int set_aside(json_t *manifest, json_t *all, const char *id, Error *error) {
        json_t *volumes = json_object_get(manifest, "volumes"), *generation;
        _cleanup_free_ char *text = NULL;
        const char *name;

        json_object_foreach (volumes, name, generation)
                if (!fleet_find_volume(all, name))
                        (void)json_integer_set(generation, clock_wall() / (WallUsec)USEC_PER_MSEC);
        if (json_object_update_new(manifest, json_pack("{s:s, s:s}", "id", id, "reason", "set-aside")) < 0 ||
            !(text = json_dumps(manifest, JSON_COMPACT)))
                return -ENOMEM;
        return file_replace(STAGE "/copy.json", 0600, slice_from(text), false, error);
}

static int clear_stage(Error *error) {
        return file_remove_tree(STAGE, error) ?: file_make_folder(STAGE, 0700, error);
}

/* The copy gets the name `id` when it is whole and on the disk. `copies` is the descriptor of its directory. */
static int restore_copy(Reading *reading, json_t *all, const json_t *snapshot, const char *id, int copies,
                        Error *error) {
        const char *original = json_text(snapshot, "copy");
        json_auto_t *manifest = NULL;
        int r;

        r = clear_stage(error) ?: restic_restore(&reading->offsite.restic, json_text(snapshot, "id"), STAGE, error);
        if (r < 0)
                return error_prefix(error, r, "cannot restore the copy %s", original);
        manifest = json_load_file(STAGE "/copy.json", 0, NULL);
        if (!str_equals(json_text(manifest, "id"), original))
                return error_set(error, -EBADMSG, "the snapshot %.8s does not hold the copy %s",
                                 json_text(snapshot, "id"), original);
        r = str_equals(id, original) ? 0 : set_aside(manifest, all, id, error);
        if (r < 0)
                return r;
        if (syncfs(copies) < 0 || renameat(AT_FDCWD, STAGE, copies, id) < 0 || fsync(copies) < 0)
                return error_set_errno(error, -errno, "cannot put the copy %s into " OFFSITE_COPIES, id);
        return 0;
}

/* Reads all data of a snapshot and keeps none, so it needs no room. restic checks each piece against its digest. */
static int read_through(const Reading *reading, const json_t *snapshot, Error *error) {
        const char *const words[] = {"dump", "--no-lock", "--quiet", json_text(snapshot, "id"), "/", NULL};
        const int r = restic_run(&reading->offsite.restic, words, NULL, (ResticOutput){0}, error);

        if (r < 0)
                return error_prefix(error, r,
                                    "the cluster still has the copy %s, but it cannot be read from the repository "
                                    "(\"restic check --read-data\" finds what is damaged)",
                                    json_text(snapshot, "copy"));
        return 0;
}

/* Waits until fleet lists the copy, so that the commands which are printed work at once. */
static int wait_until_listed(FleetGroup *group, const json_t *snapshot, const char *id, Error *error) {
        const Usec end = clock_monotonic() + NOTICE_SEC * USEC_PER_SEC;

        do {
                json_auto_t *all = NULL;

                if (fleet_get_volumes(group, &all) != 0)
                        return service_from_fleet(CLI_FAILED, error);
                if (is_listed(all, snapshot, id))
                        return 0;
                system_sleep(NULL, LOOK_MSEC * USEC_PER_MSEC);
        } while (clock_monotonic() < end);
        return error_set(error, -ETIMEDOUT,
                         "the copy is in " OFFSITE_COPIES "/%s, but fleet does not list it; "
                         "\"journalctl -u faering-fleet\" may say why",
                         id);
}

static int print_command(const json_t *volume, const char *name, const char *id) {
        const bool is_lost = volume && !str_equals(json_text(volume, "state"), "ready");
        _cleanup_buffer_ Buffer word = BUFFER_INIT;

        if (shell_quote_if_needed(name, &word) < 0)
                return -ENOMEM;
        printf("  faering volume %s %s %s %s%s\n", is_lost ? "recover" : "rewind", text_of(&word),
               is_lost ? "--from" : "--to", id, volume ? "" : " --only");
        return 0;
}

/* One command takes all volumes that the cluster has. Each that it lacks needs its own, and comes back only if it was named. */
static int announce(const Reading *reading, json_t *all, const json_t *snapshot, const char *id, Outcome outcome) {
        static const struct {
                const char *before, *after;
        } words[] = {
                [OUTCOME_RESTORED] = {"Restored", ""},
                [OUTCOME_READ] = {"The cluster still has", " The repository's was read, and is whole."},
                [OUTCOME_UNREAD] = {"The cluster still has",
                                    " The repository's was not read; name the volume for that."},
        };
        _cleanup_buffer_ Buffer volumes = BUFFER_INIT;
        bool has_printed = false;
        const json_t *value;
        const char *name;

        copies_join(json_object_get(snapshot, "volumes"), &volumes);
        printf("%s the copy of %s from %s, which is %s old.%s To start from it:\n", words[outcome].before,
               text_of(&volumes), time_of(snapshot).text, age_of(snapshot).text, words[outcome].after);
        json_object_foreach (json_object_get(snapshot, "volumes"), name, value) {
                const json_t *volume = fleet_find_volume(all, name);
                const bool is_wanted = reading->arguments.length > 0 ? string_list_contains(&reading->arguments, name)
                                                                     : volume != NULL;

                if (!is_wanted || (volume && has_printed))
                        continue;
                has_printed |= volume != NULL;
                if (print_command(volume, name, id) < 0)
                        return -ENOMEM;
        }
        cli_flush();
        return 0;
}

/* A copy that is set aside gets an ID of its own, since a machine may still have the original and be about to delete it. */
static int bring_back(Reading *reading, json_t *all, const json_t *snapshot, int copies, Error *error) {
        const char *original = json_text(snapshot, "copy");
        const bool is_same =
                continues_history(all, snapshot) || (find_volume(all, snapshot) && is_listed(all, snapshot, original));
        _cleanup_free_ char *id = str_printf("%.55s%s", original, is_same ? "" : "-offsite");
        Outcome outcome = OUTCOME_UNREAD;
        int r = 0;

        if (!id)
                return -ENOMEM;
        /* Whoever names a volume may be trying the backup. Without names the cluster waits for its data, and time counts. */
        if (!is_listed(all, snapshot, id) && faccessat(copies, id, F_OK, 0) < 0) {
                outcome = OUTCOME_RESTORED;
                r = restore_copy(reading, all, snapshot, id, copies, error);
        } else if (reading->arguments.length > 0) {
                outcome = OUTCOME_READ;
                r = read_through(reading, snapshot, error);
        }
        if (r < 0)
                return r;
        return wait_until_listed(reading->offsite.group, snapshot, id, error)
                       ?: announce(reading, all, snapshot, id, outcome);
}

static int restore_chosen(Reading *reading, json_t *all, json_t *chosen, int copies, Error *error) {
        const json_t *snapshot;
        const char *id;
        int r = reading->arguments.length > 0
                        ? 0
                        : clear_stage(error) ?: offsite_restore_images(&reading->offsite, reading->snapshots, STAGE, error);

        if (r < 0)
                return r;
        json_object_foreach (chosen, id, snapshot) {
                r = bring_back(reading, all, snapshot, copies, error);
                if (r < 0)
                        return r;
        }
        if (json_object_size(chosen) == 0)
                printf("No copy was restored. For a volume that has its data, give its name.\n");
        return 0;
}

static int restore(Reading *reading, Error *error) {
        json_auto_t *all = NULL, *chosen = json_object();
        _cleanup_close_ int copies = -1, lock = -1;
        Offsite *offsite = &reading->offsite;
        int r;

        if (geteuid() != 0)
                return error_set(error, -EPERM, "only root can restore copies: use sudo");
        r = offsite_read_notes(offsite, READ_LOCAL, !reading->env_file, error);
        if (r < 0)
                return r;
        r = read_snapshots(reading, error) ?: check_one_cluster(reading, error);
        if (r < 0)
                return r;
        r = service_from_fleet(fleet_get_volumes(offsite->group, &all), error)
                    ?: choose_copies(reading, all, chosen, error);
        if (r < 0)
                return r;
        r = file_make_folder(OFFSITE_COPIES, 0700, error) ?: file_make_folder(OFFSITE_DIRECTORY, 0700, error);
        if (r < 0)
                return r;
        copies = open(OFFSITE_COPIES, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        lock = copies < 0 ? -1 : open(OFFSITE_DIRECTORY, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (lock < 0 || flock(lock, LOCK_EX | LOCK_NB) < 0)
                return errno == EWOULDBLOCK ? error_set(error, -EBUSY, "another restore runs on this machine")
                                            : error_set_errno(error, -errno, "cannot open " OFFSITE_COPIES);
        r = restore_chosen(reading, all, chosen, copies, error);
        (void)file_remove_tree(STAGE, NULL);
        return r;
}

int offsite_verb_restore(void *group, int argc, char **argv) {
        _cleanup_(reading_deinit) Reading reading = {.offsite.group = group};
        const Option options[] = {READING_OPTIONS(reading), {0}};
        Error error = ERROR_NONE;
        const int code = context_refuse("faering offsite restore", argc, argv)
                                 ?: parse(&reading, &(FilesUsage){options, 0, SIZE_MAX}, argc, argv);

        return code != 0 ? max_of(code, 0) : service_end(group, restore(&reading, &error), &error);
}
