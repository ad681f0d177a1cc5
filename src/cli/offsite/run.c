/* "faering offsite run", "check" and "verify": they ask the machines through the store, and wait for their notes. */
#include <errno.h>

#include "base/json.h"
#include "base/text.h"
#include "cli/confirm.h"
#include "cli/offsite/verbs.h"
#include "client/fleet/volumes.h"

enum { SILENCE_SEC = 90, LOOK_MSEC = 250 };

/* Who has yet to answer the request, or NULL. The voter's note names the machines that hold copies. */
static const char *find_awaited(const json_t *notes, const json_t *request, bool *ret_is_at_work) {
        const json_t *cluster = json_object_get(notes, "cluster"), *check = json_object_get(cluster, "check"), *name;
        const char *id;

        *ret_is_at_work = json_object_get(notes, "turn") || json_object_size(json_object_get(notes, "busy")) > 0;
        if (!offsite_has_answered(request, cluster))
                return "a voter";
        if (check && !offsite_check_has_answered(request, check))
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

static int report(Offsite *offsite, Error *error) {
        int r;

        /* A machine notes its result a moment before it ceases to be busy, and the results are what was asked for. */
        (void)json_object_del(offsite->notes, "turn");
        (void)json_object_del(offsite->notes, "busy");
        r = offsite_print_state(offsite);
        if (r < 0)
                return r;
        if (r > 0 || has_failed(offsite->notes))
                return error_set(error, -EREMOTE, r > 0 ? "something needs attention" : "not everything is saved");
        return 0;
}

static int confirm_resuming(Offsite *offsite, bool yes, Error *error) {
        _cleanup_buffer_ Buffer facts = BUFFER_INIT, lacking = BUFFER_INIT;
        json_auto_t *all = NULL;
        const json_t *volume;
        size_t i;

        (void)fleet_client_get_volumes(offsite->fleet, &all, NULL); /* saving can be resumed while fleet is away */
        json_array_foreach (json_object_get(all, "volumes"), i, volume)
                if (fleet_volume_lacks_data(volume))
                        text_list(&lacking, json_text(volume, "name"));
        (void)buffer_append_string(&facts, "This cluster was restored from a backup. From now on it saves to the "
                                           "repository in the place of the original, which must no longer run.");
        if (buffer_length(&lacking) > 0)
                (void)buffer_printf(&facts, "\nWarning: not all data is back yet. " FLEET_OFFSITE_FIRST,
                                    text_of(&lacking));
        if (buffer_failed(&facts) < 0)
                return -ENOMEM;
        return cli_confirm(text_of(&facts), yes, error);
}

static int run(Offsite *offsite, bool yes, bool no_block, Error *error) {
        int r = offsite_read_notes(offsite, READ_QUORUM, true, error);

        if (r < 0)
                return r;
        if (!json_object_get(offsite->notes, "request"))
                r = confirm_resuming(offsite, yes, error);
        if (r < 0)
                return r;
        r = offsite_revive_unit(offsite, error) ?: offsite_request_run(offsite, NULL, error);
        if (r < 0 || no_block)
                return r;
        r = wait_for_machines(offsite, error) ?: report(offsite, error);
        if (r < 0)
                return r;
        if (json_array_size(json_object_get(json_object_get(offsite->notes, "cluster"), "away")) > 0)
                return error_set(error, -EREMOTE,
                                 "not everything is saved. Run it again when that machine is back, or after \"faering "
                                 "volume copy\" has made a copy on another");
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

/* ---- proofs ---- */

static int ask_for_proof(Offsite *offsite, const char *proof, json_t **ret_request, Error *error) {
        int r = offsite_read_notes(offsite, READ_QUORUM, true, error);

        if (r < 0)
                return r;
        if (!json_object_get(offsite->notes, "request"))
                return error_set(
                        error, -EPERM,
                        "saving is paused, because this cluster was restored; \"faering offsite run\" resumes it");
        r = offsite_revive_unit(offsite, error) ?: offsite_request_run(offsite, proof, error);
        if (r < 0)
                return r;
        *ret_request = json_incref(json_object_get(offsite->notes, "request"));
        return wait_for_machines(offsite, error);
}

static int check(Offsite *offsite, Error *error) {
        json_auto_t *request = NULL;
        const json_t *result;
        int r = ask_for_proof(offsite, "check", &request, error);

        if (r < 0)
                return r;
        result = json_object_get(json_object_get(offsite->notes, "cluster"), "check");
        if (!result)
                return error_set(error, -ENOTSUP, "the voter runs a release that makes no checks; upgrade it");
        r = report(offsite, error);
        if (*json_text(result, "failure") || *json_text(result, "damage"))
                return error_set(error, -EREMOTE, "the check has not passed");
        printf("The check has passed. It read part %u of %u of the data.\n", json_count(result, "part"),
               json_count(result, "parts"));
        return r;
}

/* Says why the machine has made no trial. Damage is told among the problems. */
static bool has_passed(const Offsite *offsite, const json_t *note, json_int_t asked) {
        const json_t *result = json_object_get(note, "verify");
        const char *why = json_int(result, "request") < asked ? "it runs a release that cannot verify"
                                                              : json_text(result, "failure");

        if (*why)
                ui_complain(offsite->ui, "the trial restore could not be made on %s: %s", json_text(note, "machine"),
                            why);
        return !*why && !*json_text(result, "damage");
}

static bool all_have_passed(const Offsite *offsite, json_int_t asked) {
        const json_t *cluster = json_object_get(offsite->notes, "cluster"), *name;
        bool passed = has_passed(offsite, cluster, asked);
        const char *id;

        json_object_foreach (json_object_get(cluster, "holders"), id, name)
                passed &= has_passed(offsite, json_object_get(json_object_get(offsite->notes, "machines"), id), asked);
        return passed && json_object_size(json_object_get(cluster, "untrusted")) == 0 &&
               json_array_size(json_object_get(cluster, "away")) == 0;
}

static int verify(Offsite *offsite, Error *error) {
        json_auto_t *request = NULL;
        int r = ask_for_proof(offsite, "verify", &request, error);

        if (r < 0)
                return r;
        if (!all_have_passed(offsite, json_int(request, "verify"))) {
                (void)report(offsite, error);
                return error_set(error, -EREMOTE, "the trial restore has not passed");
        }
        r = service_put(offsite->system, OFFSITE_VERIFIED_KEY,
                        json_pack("{s:s, s:I, s:I}", "settings", json_text(request, "settings"), "request",
                                  json_int(request, "verify"), "time", (json_int_t)offsite_now()),
                        0, error)
                    ?: offsite_read_notes(offsite, READ_QUORUM, true, error);
        if (r < 0)
                return r;
        r = report(offsite, error);
        printf("The trial restore has passed: what was saved came back whole from the repository.\n");
        return r;
}

static int run_proof(FleetGroup *group, VerbCall *call, int (*prove)(Offsite *, Error *)) {
        _cleanup_offsite_ Offsite offsite = offsite_of_group(group);
        Error error = ERROR_NONE;

        if (!verb_read(call, (const Option[]){{0}}))
                return call->exit_code;
        return ui_check(fleet_ui(group), prove(&offsite, &error), &error);
}

int offsite_verb_check(void *group, VerbCall *call) {
        return run_proof(group, call, check);
}

int offsite_verb_verify(void *group, VerbCall *call) {
        return run_proof(group, call, verify);
}
