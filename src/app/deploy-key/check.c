/* Compares what each service uses with what it was granted, and words the refusals. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "app/deploy-key/harmless.h"
#include "app/deploy-key/internal.h"
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"

enum { MILLI = 1000, MIB = 1 << 20 };

static const struct {
        const char *noun, *option;
        const char *keys[2]; /* beside deploy.resources */
} amounts[AMOUNTS] = {
        [AMOUNT_MEMORY] = {"limit of memory", "max-memory", {"mem_limit", "mem_limit"}},
        [AMOUNT_CPU] = {"limit of processors", "max-cpus", {"cpus", "cpu_quota"}},
        [AMOUNT_PIDS] = {"limit of processes", NULL, {"pids_limit", "pids_limit"}},
        [AMOUNT_RESERVED_MEMORY] = {"reservation of memory", "max-memory", {"mem_reservation", "mem_reservation"}},
        [AMOUNT_RESERVED_CPU] = {"reservation of processors", "max-cpus", {"deploy", "deploy"}},
        [AMOUNT_STOP] = {"time to stop", NULL, {"stop_grace_period", "stop_grace_period"}},
        [AMOUNT_LOG] = {"size of the logs (max-size times max-file)", NULL, {"logging", "logging"}},
};

/* ---- refusals ---- */

static const json_t *model_of(const KeyCheck *check, const char *service) {
        return check->project && service ? json_object_get(json_object_get(check->project->model, "services"), service)
                                         : NULL;
}

/* The file has keys for its volumes and networks, and a Use has their names. */
static bool means(const ComposeProject *project, const char *kind, const char *written, const char *entry) {
        const json_t *declared = json_object_get(json_object_get(project->model, kind), written);

        return str_equals(written, entry) || (declared && str_equals(json_text(declared, "name"), entry));
}

/* Puts the place of the entry before the text, or else that of the key, or else that of the service. */
static void point_to_line(const KeyCheck *check, Refusal refusal, const char *text, Error *error) {
        const ComposeProject *project = check->project;
        const json_t *node = model_of(check, refusal.service), *item;
        const char *key = refusal.key, *entry = refusal.entry ? refusal.entry : "", *name;
        json_t *value = key ? json_object_get(node, key) : NULL;
        size_t i;

        if (key && str_equals(key, "networks") && !value)
                key = "network_mode";
        if (key && str_equals(key, "x-faering") && !json_object_get(value, entry) &&
            json_object_get(json_object_get(project->model, key), entry))
                value = json_object_get(project->model, key);
        json_array_foreach (value, i, item)
                if (*entry &&
                    (str_equals(json_as_text(item), entry) || str_equals(json_text(item, "published"), entry) ||
                     str_equals(json_text(item, "target"), entry) ||
                     means(project, key, json_text(item, "source"), entry))) {
                        (void)compose_refuse(project, item, NULL, error, "%s", text);
                        return;
                }
        json_object_foreach (value, name, item)
                if (means(project, key, name, entry)) {
                        (void)compose_refuse(project, value, name, error, "%s", text);
                        return;
                }
        (void)compose_refuse(project, node ? node : json_object_get(project->model, "services"), key, error, "%s",
                             text);
}

void key_refuse(const KeyCheck *check, Refusal refusal, const char *format, ...) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT, advice = BUFFER_INIT, identity = BUFFER_INIT;
        Error placed = ERROR_NONE;
        va_list arguments;

        if (check->staying && refusal.service && string_list_contains(check->staying, refusal.service))
                return;
        (void)buffer_printf(&text, "the key %s cannot ", check->key->name);
        va_start(arguments, format);
        (void)buffer_vprintf(&text, format, arguments);
        va_end(arguments);
        if (refusal.option)
                (void)buffer_printf(&advice, "An administrator allows it with \"faering app allow %s %s --%s\"",
                                    shell_word(check->key->application).text, check->key->name, refusal.option);
        if (refusal.subject)
                (void)buffer_printf(&identity, "%s\n%s", refusal.service, refusal.subject);
        if (check->project)
                point_to_line(check, refusal, text_of(&text), &placed);
        else
                (void)error_set(&placed, 0, "version %u: %s", check->wanted.version->number, text_of(&text));
        check->refusals->lacks_memory |= buffer_failed(&text) || buffer_failed(&advice) || buffer_failed(&identity);
        key_refusals_add(check->refusals, refusal.gravity, refusal.subject ? text_of(&identity) : NULL, placed.text,
                         refusal.option ? text_of(&advice) : NULL);
}

static bool has_root(const KeyRefusals *refusals) {
        for (size_t i = 0; i < refusals->length; i++)
                if (refusals->items[i]->gravity == GRAVITY_ROOT)
                        return true;
        return false;
}

int key_word_refusals(const KeyCheck *check, StringList *lines) {
        const char *app = check->app->name;
        _cleanup_buffer_ Buffer advice = BUFFER_INIT;

        if (deploy_key_is_for_previews(check->key) && !check->project)
                return key_refusals_word(
                        check->refusals,
                        "Push the commit of that version again, which gives it the key's present settings", lines);
        if (deploy_key_is_for_previews(check->key))
                return key_refusals_word(check->refusals,
                                         "Leave that out of the preview with a profile, or with a further Compose file "
                                         "and -f",
                                         lines);
        (void)buffer_printf(&advice, "An administrator allows %s ", check->refusals->length > 1 ? "them" : "it");
        if (check->project)
                (void)buffer_printf(&advice, "by deploying this once with \"faering deploy --name %s\"", app);
        else
                (void)buffer_printf(&advice, "by running \"faering app rollback %s %u\"", app,
                                    check->wanted.version->number);
        if (has_root(check->refusals) && !check->key->amounts_to_root)
                (void)buffer_printf(&advice,
                                    ". The key would then amount to root, and also needs \"faering app allow %s %s "
                                    "--amounts-to-root\"",
                                    app, check->key->name);
        return buffer_failed(&advice) ? -ENOMEM : key_refusals_word(check->refusals, text_of(&advice), lines);
}

/* ---- one service ---- */

/* A service, and the granted one that it is held against. */
typedef struct Pairing {
        const char *service;
        const Uses *wanted, *granted;
        bool is_new; /* then the granted one is another service */
} Pairing;

/* A new service need not keep a restriction that it cannot be given. */
static bool is_open_to_new(const Use *use) {
        return !(use->flags & (USE_GRANTED | USE_ROOT)) || (use->flags & USE_COPIABLE);
}

static Gravity gravity_of(const Use *use) {
        if (use->flags & USE_ROOT)
                return GRAVITY_ROOT;
        return use->flags & USE_COPIABLE ? GRAVITY_SETTING : GRAVITY_REACH;
}

/* The permission for previews has "*.DOMAIN/PATH" where a preview has "APP.DOMAIN/PATH". */
static bool is_name_of_preview(const KeyCheck *check, const char *name) {
        const StringList *names = &check->key->previews.publish.keys;

        for (size_t i = 0; is_named_after(check->app->name, name, '.') && i < names->length; i++)
                if (str_equals(name + strlen(check->app->name), names->items[i] + strlen("*")))
                        return true;
        return false;
}

static bool lacks_grant(const KeyCheck *check, const Pairing *pairing, const Use *use) {
        if (!(use->flags & (USE_GRANTED | USE_ROOT)) || (use->published && is_name_of_preview(check, use->published)))
                return false;
        if (use->network && (!check->shared || !string_list_contains(check->shared, use->network)))
                return false;
        return !uses_have(pairing->granted, use->identity) || (pairing->is_new && !(use->flags & USE_COPIABLE));
}

/* Continues "which ". */
static const char *why_not_granted(const KeyCheck *check, const Use *use) {
        if (!deploy_key_is_for_previews(check->key))
                return "the last deploy with full access has not given to it";
        return use->published ? "is not in the key's --publish" : "a preview cannot have";
}

static void check_uses(const KeyCheck *check, const Pairing *pairing) {
        const Uses *wanted = pairing->wanted, *granted = pairing->granted;

        for (const Use *use = wanted->items; use && use < wanted->items + wanted->length; use++) {
                Refusal refusal = {gravity_of(use), pairing->service, use->key, .entry = use->entry};

                if (!lacks_grant(check, pairing, use))
                        continue;
                if (use->key && str_equals(use->key, "volumes") && *use->entry) /* one mount has several uses */
                        refusal.subject = use->entry;
                key_refuse(check, refusal, "give %s %s, which %s", pairing->service, use->phrase,
                           why_not_granted(check, use));
        }
        for (const Use *use = granted->items; check->shared && use && use < granted->items + granted->length; use++)
                if ((use->flags & USE_KEPT) && !uses_have(wanted, use->identity) &&
                    (!pairing->is_new || is_open_to_new(use)))
                        key_refuse(
                                check, (Refusal){GRAVITY_RESTRICTION, pairing->service, use->key, .entry = use->entry},
                                pairing->is_new ? "add %s without %s, since it must be restricted like one of the "
                                                  "other services"
                                                : "run %s without %s, which the last deploy with full access has set",
                                pairing->service, use->phrase);
}

static void write_amount(Amount which, uint64_t amount, Buffer *to) {
        if (which == AMOUNT_PIDS || which == AMOUNT_STOP)
                (void)buffer_printf(to, "%" PRIu64 "%s", amount, which == AMOUNT_STOP ? "s" : "");
        else if (which == AMOUNT_CPU || which == AMOUNT_RESERVED_CPU)
                (void)buffer_printf(to, "%g", (double)amount / MILLI);
        else
                (void)buffer_printf(to, "%" PRIu64 "m", amount / MIB + (amount % MIB > 0));
}

static void check_amount(const KeyCheck *check, const Pairing *pairing, Amount which) {
        const DeployBounds *set = &check->key->bounds;
        const uint64_t bounds[AMOUNTS] = {set->memory,  set->millicpus,    0, set->memory, set->millicpus,
                                          KEY_STOP_SEC, HARMLESS_LOG_BYTES};
        const uint64_t wanted = pairing->wanted->amounts[which], granted = pairing->granted->amounts[which];
        const bool only_bound_counts = pairing->is_new && granted == AMOUNT_UNLIMITED && bounds[which] > 0;
        const uint64_t most = only_bound_counts ? bounds[which] : max_of(granted, bounds[which]);
        const json_t *model = model_of(check, pairing->service);
        Refusal refusal = {GRAVITY_SETTING, pairing->service, .key = "deploy", .entry = "resources"};
        _cleanup_buffer_ Buffer option = BUFFER_INIT, limit = BUFFER_INIT;

        if (wanted <= most)
                return;
        for (size_t i = 0; i < ARRAY_SIZE(amounts[which].keys); i++)
                if (json_object_get(model, amounts[which].keys[i]))
                        refusal.key = amounts[which].keys[i];
        write_amount(which, most, &limit);
        if (wanted == AMOUNT_UNLIMITED) {
                key_refuse(check, refusal, "run %s without a %s, which may be %s at most", pairing->service,
                           amounts[which].noun, text_of(&limit));
                return;
        }
        if (amounts[which].option) {
                (void)buffer_printf(&option, "%s ", amounts[which].option);
                write_amount(which, wanted, &option);
                refusal.option = text_of(&option);
        }
        key_refuse(check, refusal, "raise the %s of %s above %s", amounts[which].noun, pairing->service,
                   text_of(&limit));
}

/* `old` may be NULL, and then stands for a service with Docker's defaults. */
static void check_against(const KeyCheck *check, const char *service, const Uses *wanted, const Service *old) {
        _cleanup_uses_ Uses granted = {.amounts = {AMOUNT_UNLIMITED, AMOUNT_UNLIMITED, AMOUNT_UNLIMITED}};
        const Pairing pairing = {service, wanted, &granted, !old || !str_equals(old->name, service)};

        if (old && uses_list(check->granted, old, true, &granted) < 0) {
                check->refusals->lacks_memory = true;
                return;
        }
        check_uses(check, &pairing);
        for (Amount which = 0; check->shared && which < AMOUNTS; which++)
                check_amount(check, &pairing, which);
}

/* A new service gets nothing from outside, and must be restricted like one of the granted services. The nearest one counts. */
static void check_new_service(const KeyCheck *check, const char *service, const Uses *wanted) {
        _cleanup_key_refusals_ KeyRefusals fewest = {0};

        version_foreach (check->granted.version, other) {
                _cleanup_key_refusals_ KeyRefusals found = {0};
                KeyCheck trial = *check;

                trial.refusals = &found;
                check_against(&trial, service, wanted, other);
                if (!key_refusals_exist(&found))
                        return;
                if (key_refusals_exist(&fewest) && found.length >= fewest.length)
                        continue;
                key_refusals_deinit(&fewest);
                key_refusals_add_all(&fewest, &found);
        }
        key_refusals_add_all(check->refusals, &fewest);
}

static void check_service(const KeyCheck *check, const Service *service) {
        const Service *old = version_service(check->granted.version, service->name);
        _cleanup_uses_ Uses wanted = {0};

        if (uses_list(check->wanted, service, false, &wanted) < 0)
                check->refusals->lacks_memory = true;
        else if (old || !check->granted.version)
                check_against(check, service->name, &wanted, old);
        else
                check_new_service(check, service->name, &wanted);
}

/* ---- instances ---- */

static uint64_t count_instances(const Application *app, const Version *version) {
        uint64_t count = 0;

        version_foreach (version, service)
                count += application_replicas(app, service);
        return count;
}

/* What runs now may stay, also if another key or a higher bound has allowed it. */
static void check_instances(const KeyCheck *check) {
        const Application *app = check->app;
        const uint64_t total = count_instances(app, check->wanted.version), bound = check->key->bounds.instances;
        const uint64_t before =
                max_of(count_instances(app, check->granted.version), count_instances(app, app->current));
        char option[sizeof("max-instances ") + U64_DIGITS];
        size_t new_services = 0;

        version_foreach (check->wanted.version, service)
                new_services += !version_service(check->granted.version, service->name);
        (void)snprintf(option, sizeof(option), "max-instances %" PRIu64, max_of(total, (uint64_t)new_services));
        version_foreach (check->wanted.version, service) {
                const Service *granted = version_service(check->granted.version, service->name);
                const Service *running = version_service(app->current, service->name);
                const unsigned had = max_of(application_replicas(app, granted), application_replicas(app, running));
                const unsigned has = application_replicas(app, service);
                const bool has_scale = json_object_get(model_of(check, service->name), "scale");
                const Refusal refusal = {GRAVITY_SETTING, service->name, has_scale ? "scale" : "deploy", "replicas",
                                         .option = option};

                if (!granted && !running && new_services > max_of(bound, (uint64_t)KEY_NEW_SERVICES)) {
                        key_refuse(check, refusal, "add more than %" PRIu64 " services",
                                   max_of(bound, (uint64_t)KEY_NEW_SERVICES));
                        return;
                }
                if (bound > 0 && has > had && total > max_of(bound, before)) {
                        key_refuse(check, refusal, "raise the instances of all services to %" PRIu64, total);
                        return;
                }
                if (bound == 0 && has > (granted ? had : max_of(had, 1U)))
                        key_refuse(check, refusal, "raise the instances of %s to %u", service->name, has);
        }
}

/* With it, only one instance is copied, and a rewind replaces the data of all. */
static void check_same_data(const KeyCheck *check) {
        version_foreach (check->wanted.version, service) {
                const Service *running = application_service(check->app, service->name);
                const Service *granted = version_service(check->granted.version, service->name);

                if (running && running->volumes.length > 0 && service->has_same_data != running->has_same_data &&
                    !deploy_key_is_for_previews(check->key) &&
                    !(granted && granted->has_same_data == service->has_same_data))
                        key_refuse(check, (Refusal){GRAVITY_DATA, service->name, "x-faering", .entry = "same_data"},
                                   "change \"same_data\" of %s", service->name);
        }
}

/* It switches the check for second writers off. */
static void check_writers(const KeyCheck *check) {
        version_foreach (check->wanted.version, service) {
                const Service *running = application_service(check->app, service->name);
                const Service *granted = version_service(check->granted.version, service->name);

                /* All data of a preview is its own. */
                if (service->has_several_writers && !deploy_key_is_for_previews(check->key) &&
                    !(running && running->has_several_writers) && !(granted && granted->has_several_writers))
                        key_refuse(check,
                                   (Refusal){GRAVITY_DATA, service->name, "x-faering", .entry = "several_writers"},
                                   "give %s \"several_writers\"", service->name);
        }
}

void key_check_version(const KeyCheck *check) {
        check_instances(check);
        check_same_data(check);
        check_writers(check);
        version_foreach (check->wanted.version, service)
                /* Otherwise it runs in just this form. A draft's first look cannot tell that. */
                if (!check->shared || !service_equals(service, version_service(check->app->current, service->name)))
                        check_service(check, service);
        if (!check->shared)
                return;
        key_check_shared(check);
        key_check_data(check);
        version_foreach (check->wanted.version, service)
                check->refusals->lacks_memory |= key_check_reach(check, service) < 0;
}

int key_find_root(KeyVersion version, Error *why) {
        version_foreach (version.version, service) {
                _cleanup_uses_ Uses uses = {0};

                if (uses_list(version, service, false, &uses) < 0)
                        return -ENOMEM;
                for (const Use *use = uses.items; use && use < uses.items + uses.length; use++)
                        if (use->flags & USE_ROOT)
                                return error_set(why, 1, "the service %s has %s", service->name, use->phrase);
        }
        return 0;
}
