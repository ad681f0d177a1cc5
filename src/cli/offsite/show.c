/* "faering offsite show" and "run": what the machines have noted in the store. */
#include <errno.h>

#include "base/json.h"
#include "base/text.h"
#include "cli/confirm.h"
#include "cli/listing.h"
#include "cli/offsite/verbs.h"
#include "fleetclient/copies.h"
#include "offsite/settings.h"

enum { SILENCE_SEC = 90, LOOK_MSEC = 250 };

/* Prints what needs attention, and returns how much that is. */
static int print_verdict(const Offsite *offsite) {
        json_auto_t *problems = json_array(), *remarks = json_array();
        const json_t *item;
        size_t i;

        if (offsite_judge(offsite->notes, offsite_now(), problems, remarks) < 0)
                return -ENOMEM;
        json_array_foreach (remarks, i, item)
                printf("%s\n", json_string_value(item));
        cli_flush();
        json_array_foreach (problems, i, item)
                (void)fprintf(stderr, "%s %s\n", json_text(item, "text"), json_text(item, "next"));
        return (int)json_array_size(problems);
}

/* ---- show ---- */

static int add_row(const Offsite *offsite, Table *table, const json_t *note, const char *what, bool is_busy) {
        const bool is_current =
                str_equals(json_text(note, "settings"), json_text(json_object_get(offsite->notes, "settings"), "id"));
        const json_int_t time = json_int(note, "time");
        _cleanup_free_ char *age = str_printf("%s ago", copies_span((uint64_t)max_of(offsite_now() - time, 0)).text);
        const char *cells[] = {json_text(note, "machine"), time > 0 ? age : "never",
                               is_busy                       ? "saving"
                               : *json_text(note, "failure") ? "failed"
                                                             : "ok",
                               what};

        for (size_t i = 0; is_current && i < ARRAY_SIZE(cells); i++)
                if (!cells[i] || table_add(table, cells[i]) < 0)
                        return -ENOMEM;
        return 0;
}

static int print_machines(const Offsite *offsite) {
        static const char *const header[] = {"MACHINE", "SAVED", "STATE", "WHAT"};
        _cleanup_table_ Table table = {0};
        const json_t *note;
        const char *id;

        table_init(&table, ARRAY_SIZE(header));
        for (size_t i = 0; i < ARRAY_SIZE(header); i++)
                if (table_add(&table, header[i]) < 0)
                        return -ENOMEM;
        if (add_row(offsite, &table, json_object_get(offsite->notes, "cluster"), "the cluster's backup",
                    json_object_get(offsite->notes, "turn")) < 0)
                return -ENOMEM;
        json_object_foreach (json_object_get(offsite->notes, "machines"), id, note) {
                _cleanup_buffer_ Buffer volumes = BUFFER_INIT;

                copies_join(json_object_get(note, "volumes"), &volumes);
                if ((buffer_length(&volumes) > 0 || *json_text(note, "failure")) &&
                    add_row(offsite, &table, note, buffer_length(&volumes) > 0 ? text_of(&volumes) : "-",
                            json_object_get(json_object_get(offsite->notes, "busy"), id)) < 0)
                        return -ENOMEM;
        }
        if (table.cells.length > ARRAY_SIZE(header))
                table_print(&table, TABLE_SPACES, true);
        else if (json_object_get(offsite->notes, "request"))
                printf("The first run has not ended yet.\n");
        return 0;
}

/* Only those who may open bundles learn where the repository is. */
static char *name_repository(Offsite *offsite) {
        if (!json_object_get(offsite->notes, "settings") || offsite_load_settings(offsite, NULL, NULL, NULL) < 0)
                return NULL;
        return offsite_redact(offsite->restic.variables, json_text(offsite->restic.variables, "RESTIC_REPOSITORY"));
}

static int print_json(const Offsite *offsite, const char *repository) {
        const json_t *settings = json_object_get(offsite->notes, "settings");
        json_auto_t *problems = json_array(), *remarks = json_array();

        if (offsite_judge(offsite->notes, offsite_now(), problems, remarks) < 0)
                return -ENOMEM;
        return cli_print_json_new(json_pack("{s:b, s:s?, s:O?, s:O?, s:O?, s:O?, s:O}", "on", settings != NULL,
                                            "repository", repository, "everySec", json_object_get(settings, "every"),
                                            "keepSec", json_object_get(settings, "keep"), "cluster",
                                            json_object_get(offsite->notes, "cluster"), "machines",
                                            json_object_get(offsite->notes, "machines"), "problems", problems),
                                  JSON_COMPACT) == CLI_OK
                       ? 0
                       : -ENOMEM;
}

static int show(Offsite *offsite, bool as_json, Error *error) {
        _cleanup_free_ char *repository = NULL;
        const json_t *settings;
        const int r = offsite_read_notes(offsite, READ_LOCAL, false, error);

        if (r < 0)
                return r;
        settings = json_object_get(offsite->notes, "settings");
        repository = name_repository(offsite);
        if (as_json)
                return print_json(offsite, repository);
        if (!settings) {
                printf("Off-site saving is off. \"faering offsite set\" turns it on.\n");
                return 0;
        }
        printf("The cluster saves to %s every %s, and keeps a snapshot of each day for %s.\n",
               repository ?: "its repository", offsite_interval(json_int(settings, "every")).text,
               offsite_interval(json_int(settings, "keep")).text);
        return print_machines(offsite) ?: min_of(print_verdict(offsite), 0);
}

int offsite_verb_show(void *group, VerbCall *call) {
        bool as_json = false;
        const Option options[] = {VERB_FORM_OPTION(as_json), {0}};
        _cleanup_offsite_ Offsite offsite = offsite_of_group(group);
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        return ui_check(fleet_ui(group), show(&offsite, as_json, &error), &error);
}

/* ---- run ---- */

/* Who has yet to answer the request, or NULL. The voter's note names the machines that hold copies. */
static const char *find_awaited(const json_t *notes, const json_t *request, bool *ret_is_at_work) {
        const json_t *cluster = json_object_get(notes, "cluster"), *name;
        const char *id;

        *ret_is_at_work = json_object_get(notes, "turn") || json_object_size(json_object_get(notes, "busy")) > 0;
        if (!offsite_has_answered(request, cluster))
                return "a voter";
        json_object_foreach (json_object_get(cluster, "holders"), id, name)
                if (!offsite_has_answered(request, json_object_get(json_object_get(notes, "machines"), id)))
                        return json_string_value(name) ?: id;
        return NULL;
}

static int wait_for_machines(Offsite *offsite, Error *error) {
        json_auto_t *request = json_incref(json_object_get(offsite->notes, "request"));
        Usec heard = clock_monotonic();

        for (;;) {
                bool is_at_work;
                const char *awaited = find_awaited(offsite->notes, request, &is_at_work);
                int r;

                if (!awaited)
                        return 0;
                if (!str_equals(json_text(json_object_get(offsite->notes, "settings"), "id"),
                                json_text(request, "settings")))
                        return error_set(error, -ECANCELED, "somebody has changed the settings meanwhile");
                if (is_at_work)
                        heard = clock_monotonic();
                if (clock_monotonic() > heard + SILENCE_SEC * USEC_PER_SEC)
                        return error_set(error, -ETIMEDOUT,
                                         "waited %d s in vain for %s to begin; \"faering fleet status " OFFSITE_UNIT
                                         "\" says why",
                                         SILENCE_SEC, awaited);
                system_sleep(offsite->system, LOOK_MSEC * USEC_PER_MSEC);
                r = offsite_read_notes(offsite, READ_LOCAL, true, error);
                if (r < 0)
                        return r;
        }
}

/* A run that found the repository locked needs no attention yet, but it has not saved either. */
static bool has_failed(const json_t *notes) {
        const json_t *cluster = json_object_get(notes, "cluster"), *name;
        const char *id;

        json_object_foreach (json_object_get(cluster, "holders"), id, name)
                if (*json_text(json_object_get(json_object_get(notes, "machines"), id), "failure"))
                        return true;
        return *json_text(cluster, "failure");
}

static int run(Offsite *offsite, bool yes, bool no_block, Error *error) {
        int r = offsite_read_notes(offsite, READ_QUORUM, true, error);

        if (r < 0)
                return r;
        if (!json_object_get(offsite->notes, "request"))
                r = cli_confirm(
                        "This cluster was restored from a backup. From now on it saves to the repository in the "
                        "place of the original, which must no longer run.",
                        yes, error);
        r = r ?: offsite_request_run(offsite, error);
        if (r < 0 || no_block)
                return r;
        r = wait_for_machines(offsite, error);
        if (r < 0)
                return r;
        /* A machine notes its result a moment before it ceases to be busy, and the results are what was asked for. */
        (void)json_object_del(offsite->notes, "turn");
        (void)json_object_del(offsite->notes, "busy");
        r = print_machines(offsite) ?: print_verdict(offsite);
        if (r < 0)
                return r;
        if (r > 0 || has_failed(offsite->notes))
                return error_set(error, -EREMOTE, r > 0 ? "something needs attention" : "not everything is saved");
        return 0;
}

int offsite_verb_run(void *group, VerbCall *call) {
        _cleanup_free_ char *directory = NULL;
        bool yes = false, no_block = false;
        const Option options[] = {
                {"no-block", 0, OPTION_SWITCH, NULL, NULL, "do not wait for the result", &no_block, NULL},
                {"yes", 'y', OPTION_SWITCH, NULL, NULL, CONFIRM_YES_HELP, &yes, NULL},
                {"serve", 0, OPTION_STRING, "DIR", NULL, NULL, &directory, NULL}, /* what the unit runs */
                {0},
        };
        _cleanup_offsite_ Offsite offsite = offsite_of_group(group);
        Error error = ERROR_NONE;

        if (!verb_read(call, options))
                return call->exit_code;
        return ui_check(fleet_ui(group),
                        directory ? offsite_serve(offsite.fleet, offsite.ui, directory, &error)
                                  : run(&offsite, yes, no_block, &error),
                        &error);
}
