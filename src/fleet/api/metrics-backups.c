/*
 * The metrics about regular and off-site backups. Their notes (docs/formats/backup.md and offsite.md) lie outside of the
 * mirror, so each scrape reads them from the store. If that fails, these metrics are left out, and the others are served.
 */
#include "base/json.h"
#include "base/metrics-text.h"
#include "fleet/api/metrics.h"
#include "store/client/node-walk.h"

#define BACKUP_KEY "/_faering/backup"
#define OFFSITE_KEYS "/_faering/offsite"
#define MACHINE_KEYS "/_faering/states"
#define READ_TIMEOUT (2 * USEC_PER_SEC)

typedef struct Scrape {
        HttpRequest *request; /* NULL: the client has gone */
        Buffer text;
        json_t *notes; /* key → value; NULL after a read has failed */
        size_t pending;
} Scrape;

enum { CHECK_EVERY_SEC = 24 * 3600 }; /* for settings that do not say */
enum { FIGURE_INTERVAL, FIGURE_AGE, FIGURE_FAILED, FIGURES };

typedef struct Backup {
        const char *kind; /* NULL: the cluster makes none */
        json_int_t figures[FIGURES];
} Backup;

/* Keeps the worst. `since` counts if the note has no success. An off-site run that waits for restic's lock has not failed. */
static void add_note(Backup *backup, const json_t *note, const json_t *since) {
        const json_int_t last = max_of(json_integer_value(json_object_get(note, "time") ?: since), 0LL);

        backup->figures[FIGURE_AGE] = max_of(backup->figures[FIGURE_AGE], time(NULL) - last);
        backup->figures[FIGURE_FAILED] |=
                *json_text(note, "failure") && !strstr(json_text(note, "failure"), "repository is already locked");
}

static Backup find_regular(const json_t *notes) {
        const json_t *note = json_object_get(notes, BACKUP_KEY);
        Backup backup = {json_count(note, "version") == 1 ? "regular" : NULL, {json_count(note, "every")}};

        add_note(&backup, note, NULL);
        return backup;
}

static const json_t *current_note(const json_t *notes, const char *key, const json_t *settings) {
        const json_t *note = json_object_get(notes, key);

        return str_equals(json_text(note, "settings"), json_text(settings, "id")) ? note : NULL;
}

static Backup find_offsite(const json_t *notes) {
        const json_t *settings = json_object_get(notes, OFFSITE_KEYS "/settings");
        const json_t *cluster = current_note(notes, OFFSITE_KEYS "/state/cluster", settings);
        const json_t *since = json_object_get(json_object_get(notes, OFFSITE_KEYS "/state/request"), "since");
        Backup backup = {json_count(settings, "format") == 1 ? "offsite" : NULL, {json_count(settings, "every")}};
        const char *id;
        json_t *name;

        add_note(&backup, cluster, since);
        backup.figures[FIGURE_FAILED] |= json_object_size(json_object_get(cluster, "untrusted")) > 0;
        json_object_foreach (json_object_get(cluster, "holders"), id, name) {
                _cleanup_free_ char *key = str_printf(MACHINE_KEYS "/%s/offsite", id);

                add_note(&backup, current_note(notes, key, settings), since);
        }
        return backup;
}

/* As data/offsite/notes.c judges it: only damage counts as a failure, and new settings do not end it. */
static Backup find_proof(const json_t *notes) {
        const json_t *settings = json_object_get(notes, OFFSITE_KEYS "/settings"), *note;
        const json_t *check = json_object_get(current_note(notes, OFFSITE_KEYS "/state/cluster", settings), "check");
        const json_int_t passed = json_int(json_object_get(notes, OFFSITE_KEYS "/state/verified"), "request");
        const json_int_t last =
                max_of(json_int(check, "time") ?: json_int(check, "since"),
                       (json_int_t)json_amount(current_note(notes, OFFSITE_KEYS "/state/verified", settings), "time"));
        Backup backup = {check && json_count(settings, "format") == 1 ? "offsite-proof" : NULL,
                         {json_count(settings, "checkEvery") ?: CHECK_EVERY_SEC, max_of(time(NULL) - last, 0LL),
                          *json_text(check, "damage") != '\0'}};
        const char *key;

        json_object_foreach ((json_t *)notes, key, note) {
                const json_t *verify = json_object_get(note, "verify");

                backup.figures[FIGURE_FAILED] |= *json_text(verify, "damage") && json_int(verify, "request") > passed;
        }
        return backup;
}

static void write_pruning(const json_t *notes, Buffer *text) {
        const json_t *cluster =
                current_note(notes, OFFSITE_KEYS "/state/cluster", json_object_get(notes, OFFSITE_KEYS "/settings"));

        if (!cluster)
                return;
        metrics_head(text, "faering_offsite_prune_failed", "gauge", "1 if the removal of old snapshots has failed.");
        (void)buffer_printf(text, "faering_offsite_prune_failed %d\n", *json_text(cluster, "pruneFailure") != '\0');
}

static void write_backups(const json_t *notes, Buffer *text) {
        static const char *const metrics[FIGURES][2] = {
                [FIGURE_INTERVAL] = {"faering_backup_interval_seconds", "How often a backup is due."},
                [FIGURE_AGE] = {"faering_backup_age_seconds", "Time since the last backup that has succeeded."},
                [FIGURE_FAILED] = {"faering_backup_failed", "1 if the last attempt has failed."},
        };
        const Backup backups[] = {find_regular(notes), find_offsite(notes), find_proof(notes)};

        if (!backups[0].kind && !backups[1].kind)
                return;
        for (size_t i = 0; i < FIGURES; i++) {
                metrics_head(text, metrics[i][0], "gauge", metrics[i][1]);
                for (size_t k = 0; k < ARRAY_SIZE(backups); k++)
                        if (backups[k].kind)
                                (void)buffer_printf(text, "%s{kind=\"%s\"} %lld\n", metrics[i][0], backups[k].kind,
                                                    backups[k].figures[i]);
        }
}

static void finish(Scrape *scrape) {
        write_backups(scrape->notes, &scrape->text);
        write_pruning(scrape->notes, &scrape->text);
        if (scrape->request) {
                http_request_set_gone(scrape->request, NULL, false);
                fleet_metrics_respond(scrape->request, &scrape->text);
        }
        buffer_deinit(&scrape->text);
        json_decref(scrape->notes);
        free(scrape);
}

static void on_reply(void *userdata, const StoreReply *reply) {
        Scrape *scrape = userdata;
        StoreNodeWalk walk;

        if (reply->r < 0 && reply->code != STORE_KEY_NOT_FOUND)
                json_decref(take_ptr(scrape->notes));
        if (reply->node)
                store_node_walk_begin(&walk, reply->node);
        for (const StoreNode *node = reply->node; node; node = store_node_walk_next(&walk))
                if (node->value) /* what is not JSON is not a note */
                        (void)json_object_set_new(scrape->notes, node->key, json_loads(node->value, 0, NULL));
        if (--scrape->pending == 0)
                finish(scrape);
}

static void on_gone(HttpRequest *request) {
        ((Scrape *)http_request_data(request))->request = NULL;
}

void fleet_metrics_finish_with_backups(FleetApi *api, HttpRequest *request, Buffer *text) {
        static const char *const keys[] = {BACKUP_KEY, OFFSITE_KEYS, MACHINE_KEYS};
        Scrape *scrape = malloc(sizeof(*scrape));

        if (!scrape) {
                fleet_fail(request, 500, "out of memory");
                return;
        }
        *scrape = (Scrape){.request = request, .text = *text, .notes = json_object()};
        *text = BUFFER_INIT;
        http_request_set_data(request, scrape);
        http_request_set_gone(request, on_gone, false);
        for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
                const StoreRequest read = {
                        .verb = STORE_GET, .key = keys[i], .recursive = true, .timeout = READ_TIMEOUT};

                if (storeclient_send(api->store, &read, on_reply, scrape, NULL) < 0)
                        json_decref(take_ptr(scrape->notes));
                else
                        scrape->pending++;
        }
        if (scrape->pending == 0)
                finish(scrape);
}
