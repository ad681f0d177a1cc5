/* What a deploy or a rollback says and does about copies: a line of the plan, a copy before the change, and the first copy. */
#include "app/copying.h"
#include "base/encode.h"
#include "cli/app/app.h"
#include "cli/fleet/names.h"
#include "cli/fleet/transfers.h"
#include "cli/fleet/volumes.h"
#include "fleet/unit/application-keys.h"

enum { FIRST_COPY_SEC = 15, LOOK_MSEC = 1250 };

static const char *wanted(const App *app, const json_t *version, AppCopyKey key) {
        return app_copying_overall(json_object_get(app->head, "copies"), version, key);
}

static const char *earlier(const App *app, AppCopyKey key) {
        return app_copying_overall(app->copies_before, app->current, key);
}

bool app_copies_change(const App *app, const json_t *version, const char *service) {
        for (AppCopyKey key = 0; key < APP_COPY_KEYS; key++)
                if (!str_equals(app_copying_value(app->copies_before, app->current, service, key),
                                app_copying_value(json_object_get(app->head, "copies"), version, service, key)))
                        return true;
        return false;
}

/* A mistyped name would otherwise show only when the next copy is due. The machine may also be about to join. */
static void warn_of_unknown_holders(const App *app, const char *to) {
        const StringList *known = &fleet_names()->names;
        Slice rest = slice_from(to), word;

        while (known->length > 0 && rest.length > 0 && slice_split(&rest, ' ', &word)) {
                _cleanup_string_list_ StringList name = {0};
                bool exists = string_list_take(&name, slice_dup(word)) < 0;

                for (size_t i = 0; i < known->length && !exists; i++)
                        exists = machine_names_admit(&name, known->items[i]);
                if (!exists)
                        fleet_complain(app->group, "warning: the copies are to go to %s, but no machine has that name",
                                       name.items[0]);
        }
}

void app_describe_copies(const App *app, const json_t *version) {
        const char *every = wanted(app, version, APP_COPY_EVERY), *to = wanted(app, version, APP_COPY_TO);
        const char *keep = wanted(app, version, APP_COPY_KEEP);

        if (!app_is_tied(version))
                return;
        if (*every)
                printf("The data is copied every %s%s%s, and copies are kept for %s.\n", every,
                       !*to              ? ""
                       : strchr(to, ' ') ? " to one of "
                                         : " to ",
                       to, *keep ? keep : "7d");
        else if (*earlier(app, APP_COPY_EVERY))
                printf("The data is no longer copied. \"faering deploy --copy-every %s\" would go on with it.\n",
                       earlier(app, APP_COPY_EVERY));
        else
                printf("The data has no copy, and is lost with its machine. --copy-every 1h keeps one on another.\n");
        warn_of_unknown_holders(app, to);
}

/* The first volume of the version's services that has a home, from fleet_get_volumes(); with `only_copied`, one that is copied. */
static json_t *find_volume(const App *app, const json_t *version, json_t *all, bool only_copied) {
        const json_t *record;
        const char *service;

        json_object_foreach (json_object_get(version, "services"), service, record) {
                const json_t *names = json_object_get(record, "volumes");

                for (size_t i = 0; i < json_array_size(names) && app_replicas(app, version, service) > 0; i++) {
                        _cleanup_buffer_ Buffer name = BUFFER_INIT;
                        json_t *volume;

                        app_put_instance(app_item(names, i), 1, &name);
                        volume = fleet_find_volume(all, buffer_string(&name) ?: "");
                        if (*cli_text(volume, "machine") && (!only_copied || app_number(volume, "copyEverySec") > 0))
                                return volume;
                }
        }
        return NULL;
}

/* ---- before a change ---- */

/* A job that runs counts even without a volume, because a migration changes the data of its database. */
static bool endangers_data(const json_t *from, const json_t *to) {
        const json_t *record;
        const char *service;

        json_object_foreach (json_object_get(from, "services"), service, record)
                if (json_array_size(json_object_get(record, "volumes")) > 0 &&
                    !str_equals(app_text(record, "unit"), app_text(app_service(to, service), "unit")))
                        return true;
        json_object_foreach (json_object_get(to, "services"), service, record)
                if (from && str_equals(app_text(record, "kind"), "job") &&
                    !str_equals(app_text(record, "unit"), app_text(app_service(from, service), "unit")))
                        return true;
        return false;
}

int app_copy_before(App *app, const json_t *version) {
        /* Machines that this deploy is the first to name are not known to fleet yet, and no other may get the data. */
        const bool begins = *wanted(app, version, APP_COPY_EVERY) && !*wanted(app, version, APP_COPY_TO);
        json_auto_t *all = NULL, *order = NULL, *transfer = NULL;
        _cleanup_buffer_ Buffer word = BUFFER_INIT;
        const char *name;
        int code;

        if (!endangers_data(app->current, version) && !endangers_data(app->pending, version))
                return 0;
        if (!app_is_tied(app->current) && !app_is_tied(app->pending))
                return 0;
        code = fleet_get_volumes(app->group, &all);
        if (code != 0)
                return code;
        name = cli_text(find_volume(app, app->current, all, !begins) ?: find_volume(app, app->pending, all, !begins),
                        "name");
        if (!*name)
                return 0;
        order = json_pack("{s:s, s:s, s:s}", "kind", "copy", "name", name, "reason", "deploy");
        if (!order)
                return app_out_of_memory(app);
        printf("Copying the data first\n");
        cli_flush();
        if (fleet_transfer_run(app->group, order, &transfer) != 0) {
                fleet_complain(app->group,
                               "the data of %s could not be copied, so nothing was changed. --no-copy goes on without "
                               "a copy",
                               app->name);
                return CLI_FAILED;
        }
        if (shell_quote_if_needed(name, &word) < 0 || !buffer_string(&word))
                return app_out_of_memory(app);
        printf("  The copy is on %s. To return %sto it: faering volume rewind %s --to %s\n",
               fleet_machine_label(cli_text(transfer, "to")).text,
               json_array_size(json_object_get(transfer, "volumes")) > 1 ? "all its volumes " : "",
               buffer_string(&word), cli_text(transfer, "copy"));
        if (*cli_text(transfer, "problem"))
                fleet_complain(app->group, "warning: %s", cli_text(transfer, "problem"));
        return app_look(app);
}

/* ---- after it ---- */

bool app_copies_begin(const App *app, const json_t *version) {
        return *wanted(app, version, APP_COPY_EVERY) && !*earlier(app, APP_COPY_EVERY);
}

/* Returns whether there was anything to say. A copy of an earlier time with copies does not count. */
static bool tell_first_copy(const App *app, const json_t *volume, Usec began) {
        const json_t *copy = json_object_get(volume, "copy");
        const char *state = cli_text(volume, "copyState"), *problem = cli_text(volume, "copyProblem");
        const Usec age = (Usec)app_number(copy, "ageSec") * USEC_PER_SEC;
        const MachineLabel holder = fleet_machine_label(cli_text(copy, "machine"));

        if (!json_is_object(copy) ||
            (!str_equals(state, "fresh") && !str_equals(state, "local") && age > clock_monotonic() - began)) {
                if (*problem)
                        fleet_complain(app->group, "warning: the data has no copy yet: %s", problem);
                return *problem;
        }
        if (str_equals(cli_text(copy, "machine"), cli_text(volume, "machine")))
                printf("The first copy is on %s, beside the data. It undoes mistakes, but is lost with that machine.\n",
                       holder.text);
        else
                printf("The first copy is on %s.\n", holder.text);
        if (*problem)
                fleet_complain(app->group, "warning: %s", problem);
        return true;
}

void app_report_first_copy(App *app) {
        const Usec began = clock_monotonic();

        do {
                json_auto_t *all = NULL;

                if (fleet_get_volumes(app->group, &all) != 0 ||
                    tell_first_copy(app, find_volume(app, app->current, all, true), began))
                        return;
        } while (clock_monotonic() < began + FIRST_COPY_SEC * USEC_PER_SEC &&
                 app_wait(app, clock_monotonic() + LOOK_MSEC * USEC_PER_MSEC) == 0);
        printf("The first copy is not complete yet. \"faering volume list\" shows when it is.\n");
}
