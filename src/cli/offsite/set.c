/* "faering offsite set" and "off": the bundles, the unit that runs on every machine with secrets, and the keys in the store. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/duration.h"
#include "base/json.h"
#include "base/random.h"
#include "cli/backup/backup.h"
#include "cli/confirm.h"
#include "cli/offsite/verbs.h"
#include "client/context/saved.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/self.h"
#include "data/offsite/settings.h"
#include "os/user-file.h"

enum { MINUTE = 60, HOUR = 3600, DAY = 24 * HOUR, EVERY_MAX = 31 * DAY };

int offsite_revive_unit(Offsite *offsite, Error *error) {
        const char *bundle = json_text(json_object_get(offsite->notes, "settings"), "bundle");

        offsite_notes_add_unit(offsite->notes, offsite->fleet);
        if (!json_object_get(offsite->notes, "stopped"))
                return 0;
        return service_provide_unit(offsite->fleet, OWN_UNIT_OFFSITE, bundle, SERVICE_TEXT_KEEP, error);
}

/* ---- bundles ---- */

/* Removes our bundles that the settings do not name. `settings` may be NULL. */
static int remove_bundles(FleetClient *fleet, const json_t *settings, Error *error) {
        return fleet_client_remove_secrets(fleet, OFFSITE_BUNDLE, json_text(settings, "bundle"), error)
                       ?: fleet_client_remove_secrets(fleet, OFFSITE_RESTORE_BUNDLE, "", error)
                       ?: fleet_client_remove_secrets(fleet, OFFSITE_PASSPHRASE_BUNDLE,
                                                      json_text(settings, "passphrase"), error);
}

/* ---- set ---- */

typedef struct Setting {
        Offsite offsite;
        char *every, *keep, *image, *passphrase_file, *check_every, *check_parts, *append_only;
        json_int_t check_seconds; /* 0: as before */
        uint64_t parts;           /* likewise */
        Buffer passphrase;        /* empty: the sealed one stays */
        bool is_paused;           /* after a restore; only "run" ends that */
} Setting;

static void setting_deinit(Setting *setting) {
        offsite_deinit(&setting->offsite);
        free(setting->every);
        free(setting->keep);
        free(setting->check_every);
        free(setting->check_parts);
        free(setting->append_only);
        free(setting->image);
        free(setting->passphrase_file);
        passphrase_deinit(&setting->passphrase);
}

/* The name under which restic lists the snapshots. It outlasts a restore, which may give the cluster another one. */
static int name_cluster(Offsite *offsite, char **ret, Error *error) {
        const char *name = json_text(json_object_get(offsite->notes, "settings"), "cluster");
        char id[MACHINE_ID_MAX] = "";
        _cleanup_self_ Self self = {0};
        Context *context;
        int r = context_selected(&context, error);

        if (r < 0)
                return r;
        if (context && offsite_local_path(offsite->restic.variables))
                return error_set(error, -EINVAL,
                                 "the repository is a directory of the cluster's machines, so run this on a voter");
        if (!*name && context)
                name = context->cluster;
        if (!*name && self_read(offsite->system, &self, NULL) == 0)
                name = self.cluster;
        r = *name ? 0 : self_read_id(offsite->system, id, error);
        if (r < 0)
                return r;
        *ret = *name ? strdup(name) : str_printf("%.8s", id);
        return *ret ? 0 : -ENOMEM;
}

/* `record` is the part of the settings that is no secret. The machines begin when the request names its ID. */
static int store_settings(Setting *setting, json_t *record, Error *error) {
        Offsite *offsite = &setting->offsite;
        const char *earlier = json_text(json_object_get(offsite->notes, "settings"), "passphrase");
        _cleanup_free_ char *passphrase = NULL, *text = NULL, *bundle = NULL;
        int r = buffer_length(&setting->passphrase) == 0
                        ? 0
                        : fleet_client_put_secret(offsite->fleet, OFFSITE_PASSPHRASE_BUNDLE, OFFSITE_PASSPHRASE_FILE,
                                                  buffer_slice(&setting->passphrase), &passphrase, error);

        if (r < 0)
                return r;
        if (json_object_set_new(record, "passphrase", json_string(passphrase ?: earlier)) < 0 ||
            json_object_update(offsite->settings, record) < 0 || !(text = json_dumps(offsite->settings, JSON_COMPACT)))
                return -ENOMEM;
        r = fleet_client_put_secret(offsite->fleet, OFFSITE_BUNDLE, OFFSITE_SETTINGS_FILE, slice_from(text), &bundle,
                                    error);
        if (r < 0)
                return r;
        r = service_provide_unit(offsite->fleet, OWN_UNIT_OFFSITE, bundle, SERVICE_TEXT_REPLACE, error);
        if (r < 0)
                return r;
        if (json_object_set_new(record, "bundle", json_string(bundle)) < 0 ||
            json_object_set(offsite->notes, "settings", record) < 0)
                return -ENOMEM;
        r = service_put(offsite->system, OFFSITE_SETTINGS_KEY, json_incref(record), 0, error);
        if (r < 0)
                return r;
        return (setting->is_paused ? 0 : offsite_request_run(offsite, NULL, error))
                       ?: remove_bundles(offsite->fleet, record, error);
}

/* A mount that is missing would leave the "off-site" data on the disk that it is meant to outlive. */
static void warn_of_own_disk(const Offsite *offsite) {
        static const char *const own[] = {"/", MACHINE_FLEET_DATA};
        const char *path = offsite_local_path(offsite->restic.variables);
        struct statx repository, other;

        if (!path || statx(AT_FDCWD, path, 0, STATX_MNT_ID, &repository) < 0 || !(repository.stx_mask & STATX_MNT_ID))
                return;
        for (size_t i = 0; i < ARRAY_SIZE(own); i++)
                if (statx(AT_FDCWD, own[i], 0, STATX_MNT_ID, &other) == 0 &&
                    other.stx_mnt_id == repository.stx_mnt_id) {
                        ui_complain(offsite->ui,
                                    "warning: %s is on this machine's own disk, and is lost with it. Each machine "
                                    "must have the same outside storage mounted there",
                                    path);
                        return;
                }
}

/* -ENOENT: a new one is needed. Somebody may have removed its bundle, which no unit uses. */
static int check_passphrase(const Setting *setting, const char *bundle, Error *error) {
        _cleanup_passphrase_ Buffer passphrase = BUFFER_INIT;

        if (setting->passphrase_file || !*bundle)
                return -ENOENT;
        return offsite_unseal(setting->offsite.fleet, bundle, OFFSITE_PASSPHRASE_FILE, &passphrase, error);
}

static int set(Setting *setting, const char *env_file, json_int_t every, json_int_t keep, Error *error) {
        json_auto_t *record = NULL;
        Offsite *offsite = &setting->offsite;
        _cleanup_free_ char *cluster = NULL, *repository = NULL, *id = NULL;
        const json_t *before;
        uint64_t random;
        int r = offsite_load_settings(offsite, env_file, setting->image, error)
                        ?: offsite_read_notes(offsite, READ_QUORUM, false, error);

        if (r < 0)
                return r;
        before = json_object_get(offsite->notes, "settings");
        setting->is_paused = before && !json_object_get(offsite->notes, "request");
        every = every ?: json_int(before, "every") ?: HOUR;
        keep = keep ?: json_int(before, "keep") ?: 30 * DAY;
        if (!setting->image && *json_text(before, "image") &&
            json_object_set(offsite->settings, "image", json_object_get(before, "image")) < 0)
                return -ENOMEM;
        offsite_prepare_restic(offsite);
        r = name_cluster(offsite, &cluster, error);
        if (r < 0)
                return r;
        r = check_passphrase(setting, json_text(before, "passphrase"), error);
        if (r == -ENOENT)
                r = passphrase_get(setting->passphrase_file, &setting->passphrase, NULL, error);
        if (r < 0)
                return r;
        r = restic_provide_repository(&offsite->restic, error);
        if (r < 0)
                return error_prefix(error, r, "nothing was changed");
        random_secret(&random, sizeof(random));
        id = str_printf("%016llx", (unsigned long long)random);
        repository =
                offsite_redact(offsite->restic.variables, json_text(offsite->restic.variables, "RESTIC_REPOSITORY"));
        if (!id || !repository)
                return -ENOMEM;
        printf("%s the repository %s.\n", r > 0 ? "Created" : "Opened", repository);
        warn_of_own_disk(offsite);
        record = json_pack("{s:i, s:s, s:s, s:I, s:I, s:s, s:I, s:I}", "format", OFFSITE_FORMAT, "id", id, "cluster",
                           cluster, "every", every, "keep", keep, "image", json_text(offsite->settings, "image"),
                           "checkEvery", setting->check_seconds ?: offsite_check_every(before), "checkParts",
                           (json_int_t)setting->parts ?: offsite_check_parts(before));
        if (json_object_set_new(record, "appendOnly",
                                json_boolean(setting->append_only ? str_equals(setting->append_only, "yes")
                                                                  : json_flag(before, "appendOnly"))) < 0)
                return -ENOMEM;
        r = store_settings(setting, record, error);
        if (r < 0)
                return r;
        printf("The cluster saves there %severy %s, and keeps a snapshot of each day for %s.\n"
               "Keep %s and the passphrase outside the cluster: nothing can be restored without them.\n",
               setting->is_paused ? "" : "now and ", duration_spell((Usec)every * USEC_PER_SEC).text,
               duration_spell((Usec)keep * USEC_PER_SEC).text,
               user_file_is_stream(env_file) ? "the repository's settings" : env_file);
        if (setting->is_paused)
                printf("It is paused until you run \"faering offsite run\".\n");
        return 0;
}

int offsite_verb_set(void *group, VerbCall *call) {
        _cleanup_(setting_deinit) Setting setting = {.offsite = offsite_of_group(group)};
        const Option options[] = {
                {"every", 0, OPTION_STRING, "TIME", NULL, "save this often (default: as before, or 1h)", &setting.every,
                 NULL},
                {"keep", 0, OPTION_STRING, "TIME", NULL,
                 "keep a snapshot of each day for this long (default: as before, or 30d)", &setting.keep, NULL},
                {"check-every", 0, OPTION_STRING, "TIME", NULL,
                 "check the repository this often (default: as before, or 1d)", &setting.check_every, NULL},
                {"check-parts", 0, OPTION_STRING, "N", NULL,
                 "each check reads one of N parts of the data (default: as before, or 30)", &setting.check_parts, NULL},
                {"append-only", 0, OPTION_STRING, "yes|auto", NULL,
                 "yes: never try to remove snapshots (default: as before, or auto)", &setting.append_only, NULL},
                {"passphrase-file", 0, OPTION_STRING, "FILE", "FAERING_BACKUP_PASSPHRASE_FILE",
                 "read the passphrase for the cluster's backup from the first line of FILE instead of the terminal",
                 &setting.passphrase_file, NULL},
                OFFSITE_IMAGE_OPTION(setting.image),
                {0},
        };
        json_int_t every = 0, keep = 0;
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        if (!service_read_span(setting.every, MINUTE, EVERY_MAX, &every))
                return fleet_refuse(group, "--every \"%s\": %sexpected a time from 1min to 31d, such as 6h",
                                    setting.every, service_span_fault(setting.every));
        if (!service_read_span(setting.keep, OFFSITE_KEEP_MIN, OFFSITE_KEEP_MAX, &keep))
                return fleet_refuse(group, OFFSITE_KEEP_REFUSAL, setting.keep, service_span_fault(setting.keep));
        if (!service_read_span(setting.check_every, MINUTE, EVERY_MAX, &setting.check_seconds))
                return fleet_refuse(group, "--check-every \"%s\": %sexpected a time from 1min to 31d, such as 7d",
                                    setting.check_every, service_span_fault(setting.check_every));
        if (setting.check_parts &&
            (str_parse_u64(slice_from(setting.check_parts), OFFSITE_PARTS_MAX, &setting.parts) < 0 ||
             setting.parts == 0))
                return fleet_refuse(group, "--check-parts \"%s\": expected a number from 1 to %d", setting.check_parts,
                                    OFFSITE_PARTS_MAX);
        if (setting.append_only && !str_equals(setting.append_only, "yes") && !str_equals(setting.append_only, "auto"))
                return fleet_refuse(group, "--append-only \"%s\": expected yes or auto", setting.append_only);
        return ui_check(fleet_ui(group), set(&setting, call->arguments.items[0], every, keep, &error), &error);
}

/* ---- off ---- */

/* The damage that they tell of would outlast new settings. */
static int remove_machine_notes(const Offsite *offsite, Error *error) {
        const json_t *note;
        const char *id;

        json_object_foreach (json_object_get(offsite->notes, "machines"), id, note) {
                const int r =
                        system_clear(offsite->system, STORE_HERE,
                                     key_in(key_in(OFFSITE_MACHINE_KEYS, id).text, OFFSITE_NOTE_NAME).text, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

/* The settings go last, so that a command that was interrupted can be repeated. */
static int turn_off(Offsite *offsite, bool yes, Error *error) {
        int r = offsite_read_notes(offsite, READ_QUORUM, true, error);

        if (r < 0)
                return r;
        r = cli_confirm("The cluster stops saving off-site, and forgets the repository's password and the backup's "
                        "passphrase. The repository stays as it is.",
                        yes, error);
        if (r < 0)
                return r;
        r = service_remove_unit(offsite->fleet, OWN_UNIT_OFFSITE, error);
        if (r < 0)
                return r;
        r = remove_bundles(offsite->fleet, NULL, error) ?: remove_machine_notes(offsite, error);
        if (r < 0)
                return r;
        r = system_clear(offsite->system, STORE_HERE, OFFSITE_KEYS, error);
        if (r == 0)
                printf("Off-site saving is off.\n");
        return r;
}

int offsite_verb_off(void *group, VerbCall *call) {
        bool yes = false;
        const Option options[] = {{"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &yes, NULL}, {0}};
        _cleanup_offsite_ Offsite offsite = offsite_of_group(group);
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        return ui_check(fleet_ui(group), turn_off(&offsite, yes, &error), &error);
}
