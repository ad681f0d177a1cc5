/* "faering offsite show": what the machines have noted in the store. */
#include <errno.h>

#include "base/json.h"
#include "base/text.h"
#include "cli/listing.h"
#include "cli/offsite/verbs.h"
#include "client/fleet/copies.h"
#include "data/offsite/settings.h"
#include "monitoring/status/offsite.h"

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

int offsite_print_state(const Offsite *offsite) {
        return print_machines(offsite) ?: print_verdict(offsite);
}

/* Only those who may open bundles learn where the repository is. */
static char *name_repository(Offsite *offsite) {
        if (!json_object_get(offsite->notes, "settings") || offsite_load_settings(offsite, NULL, NULL, NULL) < 0)
                return NULL;
        return offsite_redact(offsite->restic.variables, json_text(offsite->restic.variables, "RESTIC_REPOSITORY"));
}

static int print_json(const Offsite *offsite, const char *repository) {
        const json_t *settings = json_object_get(offsite->notes, "settings");
        const json_int_t proven = offsite_proof_time(offsite->notes, offsite_now());
        json_auto_t *problems = json_array(), *remarks = json_array(), *all = NULL;

        if (offsite_judge(offsite->notes, offsite_now(), problems, remarks) < 0)
                return -ENOMEM;
        all = json_pack("{s:b, s:s?, s:O?, s:O?, s:O?, s:O?, s:O, s:o?}", "on", settings != NULL, "repository",
                        repository, "everySec", json_object_get(settings, "every"), "keepSec",
                        json_object_get(settings, "keep"), "cluster", json_object_get(offsite->notes, "cluster"),
                        "machines", json_object_get(offsite->notes, "machines"), "problems", problems, "provenAt",
                        proven > 0 ? json_integer(proven) : NULL);
        if (settings && json_object_update_new(all, json_pack("{s:I, s:i}", "checkEverySec",
                                                              (json_int_t)offsite_check_every(settings), "checkParts",
                                                              (int)offsite_check_parts(settings))) < 0)
                return -ENOMEM;
        return all && cli_print_json(all, JSON_COMPACT) == CLI_OK ? 0 : -ENOMEM;
}

static int show(Offsite *offsite, bool as_json, Error *error) {
        _cleanup_free_ char *repository = NULL;
        const json_t *settings;
        const int r = offsite_read_notes(offsite, READ_LOCAL, false, error);

        if (r < 0)
                return r;
        settings = json_object_get(offsite->notes, "settings");
        repository = name_repository(offsite);
        offsite_notes_add_unit(offsite->notes, offsite->fleet);
        if (as_json)
                return print_json(offsite, repository);
        if (!settings) {
                printf("Off-site saving is off. \"faering offsite set\" turns it on.\n");
                return 0;
        }
        printf("The cluster saves to %s every %s, and keeps a snapshot of each day for %s.\n",
               repository ?: "its repository", offsite_interval(json_int(settings, "every")).text,
               offsite_interval(json_int(settings, "keep")).text);
        if (json_object_get(json_object_get(offsite->notes, "cluster"), "check"))
                printf("A check every %s reads the next of %u parts of the data.\n",
                       offsite_interval(offsite_check_every(settings)).text, offsite_check_parts(settings));
        return min_of(offsite_print_state(offsite), 0);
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
