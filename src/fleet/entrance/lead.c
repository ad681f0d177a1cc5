/*
 * The leader's work on certificates: it makes the local CA, signs for new names, and orders one certificate at a time.
 * Every write compares and swaps, so two leaders at once cost at most one order.
 */
#include <errno.h>

#include "base/json.h"
#include "base/log.h"
#include "fleet/entrance/certificates.h"
#include "fleet/entrance/internal.h"
#include "fleet/entrance/rules/settings.h"

enum {
        CHANGES_MAX = 250, /* of one job, so that other jobs get their turn */
        WAIT_MSEC = 250,
        WAITS_MAX = 120, /* for a machine that neither loads a configuration nor says why */
};

/* ---- in a thread ---- */

static int make_authority(json_t *record, void *userdata, Error *error) {
        (void)userdata;
        return json_object_size(record) > 0 ? 0 : certificate_make_authority(record, time(NULL), error);
}

static int redate_authority(json_t *record, void *userdata, Error *error) {
        (void)userdata;
        return certificate_redate_authority(record, time(NULL), error);
}

static int run_redate(SecretStore *secrets, SecretJob *job) {
        return secret_store_change_entrance(secrets, "authority", NULL, redate_authority, NULL, &job->error);
}

static int set_local(json_t *record, void *certificate, Error *error) {
        (void)error;
        return json_object_set(record, "local", certificate) < 0 ? -ENOMEM : 0;
}

static int forget(json_t *record, void *userdata, Error *error) {
        (void)userdata;
        (void)error;
        return json_object_clear(record);
}

/* A record is an own certificate, or has an ordered one. It may also be gone. */
static int judge(json_t *record, void *userdata, Error *error) {
        json_t *certificate = json_object_get(record, "acme") ?: record;

        (void)userdata;
        (void)error;
        return json_object_get(certificate, "chain") ? certificate_judge(certificate) : 0;
}

/* job->json has "authority" unless there is none yet, and the lists "sign", "drop" and "judge" of the plan. */
static int run_tend(SecretStore *secrets, SecretJob *job) {
        const json_t *authority = json_object_get(job->json, "authority"), *item;
        Error *error = &job->error;
        size_t i;

        if (!authority)
                return secret_store_change_entrance(secrets, "authority", NULL, make_authority, NULL, error);
        json_array_foreach (json_object_get(job->json, "sign"), i, item) {
                json_auto_t *certificate = NULL;
                const char *host = json_string_value(item);
                const int r =
                        certificate_sign_locally(authority, host, time(NULL), &certificate, error)
                                ?: secret_store_change_entrance(secrets, "names", host, set_local, certificate, error);

                if (r < 0)
                        return r;
        }
        json_array_foreach (json_object_get(job->json, "drop"), i, item) {
                const int r =
                        secret_store_change_entrance(secrets, "names", json_string_value(item), forget, NULL, error);

                if (r < 0)
                        return r;
        }
        json_array_foreach (json_object_get(job->json, "judge"), i, item) {
                const int r = secret_store_change_entrance(secrets, json_string_value(item), NULL, judge, NULL, error);

                if (r < 0)
                        return r;
        }
        return 0;
}

static int note_order(json_t *record, void *order, Error *error) {
        const json_t *certificate = json_object_get(order, "certificate");
        const AcmeWait wait = {json_int(order, "wait"), json_flag(order, "all")};
        const int64_t now = time(NULL);

        (void)error;
        if (certificate)
                return entrance_note_success(record, order, certificate, now);
        return entrance_note_failure(record, order, json_text(order, "problem"), now)
                       ?: entrance_note_wait(record, order, wait, now);
}

static int run_store_order(SecretStore *secrets, SecretJob *job) {
        return secret_store_change_entrance(secrets, "names", json_text(job->json, "host"), note_order, job->json,
                                            &job->error);
}

static int run_read_reports(SecretStore *secrets, SecretJob *job) {
        return entrance_read_reports(secrets, &job->json, &job->error);
}

/* ---- on the loop ---- */

static void on_tended(SecretJob *job) {
        Entrance *entrance = job->userdata;

        entrance->tending = NULL;
        entrance->is_stale = true;
        if (job->r >= 0 && job->run == run_store_order)
                json_decref(take_ptr(entrance->order));
        entrance_note(entrance, &entrance->lead, "store the entrance's certificates",
                      job->r < 0 ? job->error.text : NULL);
}

static void on_ordered(void *userdata, const json_t *result) {
        Entrance *entrance = userdata;
        const char *host = json_text(entrance->order, "host");

        entrance->ordering = NULL;
        if (json_object_get(result, "certificate"))
                log_info("got a certificate for %s", host);
        else
                log_warning("cannot get a certificate for %s: %s", host, json_text(result, "problem"));
        (void)json_object_update(entrance->order, (json_t *)result);
        entrance->config.wake(entrance->config.userdata);
}

/* A failed order counts against the CA's limits, so the machines must be ready for its challenge. Fills `addresses`. */
static bool machines_are_ready(const Entrance *entrance, const json_t *reports, json_t *addresses) {
        size_t ready = 0, starting = 0;

        map_foreach (registry_machines(entrance->config.registry), entry) {
                const RegistryMachine *machine = entry->value;
                const json_t *report = json_object_get(reports, machine->id);
                const bool has_unit = registry_state(entrance->config.registry, machine->id, ENTRANCE_UNIT);

                if (!machine->present)
                        continue;
                (void)json_array_append_new(addresses, json_string(machine->record.address));
                ready += has_unit && report && !json_object_get(report, "problem");
                starting += has_unit && !report;
        }
        return ready > 0 && (starting == 0 || entrance->waits >= WAITS_MAX);
}

static void on_reports_read(SecretJob *job) {
        Entrance *entrance = job->userdata;
        json_auto_t *addresses = json_array(), *order = NULL;
        Error error = job->error;
        int r = job->r;

        entrance->tending = NULL;
        if (entrance->closed || !entrance->plan.order || entrance->is_stale || entrance->reading || !entrance->state) {
                entrance->config.wake(entrance->config.userdata);
                return;
        }
        order = entrance_describe_order(entrance->state, entrance->plan.order);
        if (r >= 0 && !json_object_get(order, "dns") && !machines_are_ready(entrance, job->json, addresses)) {
                entrance_note(entrance, &entrance->lead, "", NULL);
                entrance->lead.not_before =
                        clock_monotonic() +
                        (++entrance->waits < WAITS_MAX ? WAIT_MSEC * USEC_PER_MSEC : secret_service_pause(WAITS_MAX));
                return;
        }
        if (json_object_update_new(order,
                                   json_pack("{sO,sO}", "account",
                                             json_object_get(json_object_get(entrance->state, "authority"), "account"),
                                             "addresses", addresses)) < 0)
                r = error_set(&error, -ENOMEM, "out of memory");
        r = r
                    ?: entrance_task_start(entrance->config.loop, "order", order, on_ordered, entrance,
                                           &entrance->ordering, &error);
        if (r >= 0)
                entrance->order = take_ptr(order);
        entrance->waits = 0;
        entrance_note(entrance, &entrance->lead, "order a certificate", r < 0 ? error.text : NULL);
}

static json_t *list_some(const StringList *hosts) {
        json_t *list = json_array();

        for (size_t i = 0; i < min_of(hosts->length, (size_t)CHANGES_MAX); i++)
                (void)json_array_append_new(list, json_string(hosts->items[i]));
        return list;
}

void entrance_lead_certificates(Entrance *entrance) {
        const json_t *authority = json_object_get(entrance->state, "authority");
        const EntrancePlan *plan = &entrance->plan;

        if (entrance->tending || !entrance_may(entrance, &entrance->lead))
                return;
        if (entrance->order && !entrance->ordering)
                entrance->tending =
                        entrance_submit(entrance, run_store_order, on_tended, json_deep_copy(entrance->order));
        else if (plan->redates)
                entrance->tending = entrance_submit(entrance, run_redate, on_tended, NULL);
        else if (authority ? plan->sign.length + plan->drop.length + plan->judge.length > 0
                           : json_array_size(entrance_routes(entrance)) > 0)
                entrance->tending =
                        entrance_submit(entrance, run_tend, on_tended,
                                        json_pack("{so*,so,so,so}", "authority", json_deep_copy(authority), "sign",
                                                  list_some(&plan->sign), "drop", list_some(&plan->drop), "judge",
                                                  list_some(&plan->judge)));
        else if (plan->order && !entrance->order)
                entrance->tending = entrance_submit(entrance, run_read_reports, on_reports_read, NULL);
}
