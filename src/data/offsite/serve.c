/*
 * The service on each machine that may have secrets. It sleeps until a run is due or the store has a new request.
 *
 * restic lets machines save side by side, but pruning needs the repository for itself, and version 0.14 fails instead of
 * waiting. So a machine says that it is busy and then looks whether a voter prunes, and that voter says so and then waits
 * until no machine is busy. These keys only spare failures: restic's own locks keep the repository sound.
 */
#include <errno.h>
#include <poll.h>
#include <sys/eventfd.h>

#include "base/encode.h"
#include "base/json.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/self.h"
#include "data/offsite/errand.h"
#include "data/offsite/scratch.h"
#include "data/offsite/settings.h"
#include "data/offsite/snapshots.h"
#include "data/offsite/writers.h"
#include "os/file.h"

enum {
        HOLD_SEC = 3 * RESTIC_TICK_SEC, /* how long a key outlasts its machine */
        AWAY_SEC = 10,                  /* the pause while the store does not answer */
        SLEEP_MAX_SEC = 600,            /* the clock may be set meanwhile */
        PRUNE_EVERY_SEC = 24 * 3600,
        IDLE_WAIT_SEC = 600,
        NOTE_SEC = 7 * 24 * 3600,
        HELD_MAX = 2,
        PROBES_PER_RUN = 12,
        PROBE_MIN_SEC = 60,
};

typedef struct Server {
        Offsite offsite;
        char id[MACHINE_ID_MAX], name[HOST_TEXT_MAX];
        Key note_key, busy_key;
        const char *held[HELD_MAX]; /* the keys that are renewed while restic runs */
        size_t n_held;
        bool has_waited; /* the last step has failed, and a pause has followed */
        Usec probed;     /* when restic has last been tried */
        int64_t alarm;   /* when a probe has failed; a run that began before that is repeated */
} Server;

static int wake_fd = -1;

static int on_changed(const Keys *keys, Error *error) {
        (void)keys;
        return eventfd_write(wake_fd, 1) < 0 ? error_set_errno(error, -errno, "cannot wake the service") : 0;
}

static void sleep_until_changed(int64_t seconds) {
        struct pollfd wanted = {.fd = wake_fd, .events = POLLIN};
        eventfd_t count;

        if (poll(&wanted, 1, (int)min_of(max_of(seconds, (int64_t)0), (int64_t)SLEEP_MAX_SEC) * 1000) > 0)
                (void)eventfd_read(wake_fd, &count);
}

/* ---- keys that say who is at work ---- */

/* -EEXIST: another machine has it. This machine's own is taken again after a restart. */
static int hold(Server *server, const char *key, Error *error) {
        System *system = server->offsite.system;
        int r = system_swap(system, STORE_HERE, key, NULL, server->id, HOLD_SEC, error);

        if (r == -EEXIST)
                r = system_swap(system, STORE_HERE, key, server->id, server->id, HOLD_SEC, error);
        if (r < 0)
                return r;
        server->held[server->n_held++] = key;
        return 0;
}

/* Gives up the key that was taken last. If the store does not answer, it expires. */
static void release(Server *server) {
        (void)system_clear(server->offsite.system, STORE_HERE, server->held[--server->n_held], NULL);
}

static void renew(void *userdata) {
        const Server *server = userdata;

        for (size_t i = 0; i < server->n_held; i++)
                (void)system_set(server->offsite.system, STORE_HERE, server->held[i], server->id, HOLD_SEC, NULL);
}

/* ---- notes ---- */

/* New settings may name another repository, so no proof outlasts them. Damage does, and the place among the parts. */
static json_t *inherit_note(const json_t *last) {
        json_t *check = json_deep_copy(json_object_get(last, "check"));

        (void)json_object_del(check, "since");
        (void)json_object_del(check, "ended");
        (void)json_object_del(check, "time");
        return json_pack("{s:o*, s:O*}", "check", check, "verify", json_object_get(last, "verify"));
}

/* A note for the run that begins now. It keeps what the last one with these settings knew. */
static json_t *begin_note(const Server *server, const json_t *last) {
        const json_t *request = json_object_get(server->offsite.notes, "request");
        json_auto_t *note = str_equals(json_text(last, "settings"), json_text(request, "settings"))
                                    ? json_deep_copy(last)
                                    : inherit_note(last);

        (void)json_object_del(note, "failure");
        if (json_object_update_new(note, json_pack("{s:s, s:I, s:I, s:s}", "settings", json_text(request, "settings"),
                                                   "request", json_int(request, "request"), "began",
                                                   (json_int_t)offsite_now(), "machine", server->name)) < 0)
                return NULL;
        return take_ptr(note);
}

static int note_error(const Server *server, json_t *note, const char *key, int r, const Error *error) {
        _cleanup_free_ char *text = strdup(r == -ENOMEM ? "out of memory" : *error->text ? error->text : strerror(-r));

        if (!text)
                return -ENOMEM;
        for (size_t i = 0, length = strlen(text); i < length; i += utf8_sequence_length(text + i, length - i))
                if (utf8_sequence_length(text + i, length - i) == 0) /* a file's name, or the text was cut */
                        text[i] = '?';
        if (str_ends_with(text, "."))
                text[strlen(text) - 1] = '\0';
        ui_complain(server->offsite.ui, "%s", text);
        return json_object_set_new(note, key, json_string(text)) < 0 ? -ENOMEM : 0;
}

/* fleet may be away for a moment, as after an upgrade. That becomes a failure only if it outlasts a pause. */
static int note_result(const Server *server, json_t *note, int r, const Error *error) {
        if (fleet_error_may_pass(r) && !server->has_waited)
                return r;
        if (r < 0)
                return note_error(server, note, "failure", r, error);
        return json_object_set(note, "time", json_object_get(note, "began")) < 0 ? -ENOMEM : 0;
}

/* Only a pass ends the damage. An attempt that could not run leaves it as it was. */
static int note_proof(const Server *server, json_t *proof, int r, const Error *error) {
        (void)json_object_del(proof, "failure");
        if (r < 0)
                return note_error(server, proof, r == OFFSITE_DAMAGED ? "damage" : "failure", r, error);
        (void)json_object_del(proof, "damage");
        return json_object_set_new(proof, "time", json_integer(offsite_now())) < 0 ? -ENOMEM : 0;
}

/* ---- the two parts of a run ---- */

/* Restores and compares, if that was asked for since the last time. `held` NULL: the voter's part. */
static int verify_if_asked(Server *server, json_t *note, const OffsiteHeld *held) {
        Offsite *offsite = &server->offsite;
        const json_int_t asked = json_int(json_object_get(offsite->notes, "request"), "verify");
        json_auto_t *answer = json_pack("{s:{s:I}}", "verify", "request", asked);
        Error failure = ERROR_NONE;
        int r;

        if (asked <= json_int(json_object_get(note, "verify"), "request") || asked > json_int(note, "request"))
                return 0;
        if (json_object_update_recursive(note, answer) < 0)
                return -ENOMEM;
        if (json_object_get(note, "failure"))
                r = error_set(&failure, -EIO, "saving has failed");
        else
                r = held ? offsite_verify_copies(offsite, held, &failure) : offsite_verify_cluster(offsite, &failure);
        return note_proof(server, json_object_get(note, "verify"), r, &failure);
}

static int run_copies(Server *server, Error *error) {
        Offsite *offsite = &server->offsite;
        const json_int_t ttl = NOTE_SEC + 2 * json_int(offsite->settings, "every");
        json_auto_t *note =
                begin_note(server, json_object_get(json_object_get(offsite->notes, "machines"), server->id));
        _cleanup_(offsite_held_deinit) OffsiteHeld held = {0};
        Error failure = ERROR_NONE;
        int r = note ? offsite_read_notes(offsite, READ_QUORUM, false, error) : -ENOMEM;

        if (r < 0 || json_object_get(offsite->notes, "pruning"))
                return r;
        r = note_result(server, note, offsite_save_copies(offsite, server->id, &held, note, &failure), &failure)
                    ?: verify_if_asked(server, note, &held);
        return r ?: service_put(offsite->system, server->note_key.text, json_incref(note), (unsigned)ttl, error);
}

static int wait_until_idle(Server *server, Error *error) {
        const Usec end = clock_monotonic() + IDLE_WAIT_SEC * USEC_PER_SEC;
        Offsite *offsite = &server->offsite;
        Usec renewed = clock_monotonic();

        while (clock_monotonic() < end) {
                const int r = offsite_read_notes(offsite, READ_QUORUM, false, error);

                if (r < 0)
                        return r;
                if (json_object_size(json_object_get(offsite->notes, "busy")) == 0)
                        return 0;
                system_sleep(offsite->system, USEC_PER_SEC);
                if (clock_monotonic() > renewed + RESTIC_TICK_SEC * USEC_PER_SEC) {
                        renew(server);
                        renewed = clock_monotonic();
                }
        }
        return error_set(error, -EBUSY, "other machines were still saving after %d minutes", IDLE_WAIT_SEC / 60);
}

/* Keeps the other machines out of the repository until release(). -EBUSY: they still use it. */
static int hold_repository(Server *server, Error *error) {
        int r = hold(server, OFFSITE_PRUNING_KEY, error);

        if (r < 0)
                return r == -EEXIST ? error_set(error, -EBUSY, "another voter has the repository for itself") : r;
        r = wait_until_idle(server, error);
        if (r < 0)
                release(server);
        return r;
}

/* Sets "pruned" and "refused" in the note. After a failure it prunes even if no snapshot is left to remove. */
static int prune(Server *server, json_t *note, Error *error) {
        Offsite *offsite = &server->offsite;
        _cleanup_string_list_ StringList ids = {0};
        json_auto_t *snapshots = NULL;
        const json_int_t now = offsite_now();
        int r = restic_snapshots(&offsite->restic, json_text(offsite->settings, "cluster"), &snapshots, error)
                        ?: snapshots_expired(snapshots, now, json_int(offsite->settings, "keep"),
                                             json_int(offsite->settings, "every"), &ids);

        if (r < 0)
                return r;
        if (ids.length == 0 && !json_object_get(note, "pruneFailure"))
                return 0;
        r = hold_repository(server, error);
        if (r < 0)
                return r;
        r = restic_prune(&offsite->restic, &ids, error);
        release(server);
        if (r < 0)
                return r;
        ui_say(offsite->ui, "%s %zu old snapshot%s\n",
               r == RESTIC_REFUSED ? "The repository refuses to remove" : "Removed", ids.length,
               ids.length == 1 ? "" : "s");
        return json_object_update_new(note, json_pack("{s:I, s:b}", "pruned", now, "refused", r == RESTIC_REFUSED)) < 0
                       ? -ENOMEM
                       : 0;
}

/* Its failure is noted apart from that of saving. While machines still save, it is left to the next run. */
static int prune_if_due(Server *server, json_t *note) {
        Error failure = ERROR_NONE;
        int r;

        if (server->offsite.restic.is_append_only)
                return json_object_set_new(note, "refused", json_true()) < 0 ? -ENOMEM : 0;
        if (llabs(offsite_now() - json_int(note, "pruned")) < PRUNE_EVERY_SEC)
                return 0;
        r = prune(server, note, &failure);
        if (r == 0)
                (void)json_object_del(note, "pruneFailure");
        return r == 0 || r == -EBUSY ? 0 : note_error(server, note, "pruneFailure", r, &failure);
}

static int64_t due(const Server *server, const json_t *note) {
        if (!*json_text(note, "failure") && json_int(note, "began") < server->alarm && server->alarm <= offsite_now())
                return server->alarm;
        return offsite_due(json_object_get(server->offsite.notes, "request"), note,
                           json_int(server->offsite.settings, "every"), offsite_now());
}

/* After "set", the service with the earlier settings runs until fleet has replaced it. After a restore there is no request. */
static bool is_wanted(const Server *server) {
        return str_equals(json_text(json_object_get(server->offsite.notes, "request"), "settings"),
                          json_text(server->offsite.settings, "id"));
}

/* Checks begin with the first run of a release that makes them. */
static int begin_checks(json_t *note) {
        json_auto_t *first = json_pack("{s:{s:I}}", "check", "since", (json_int_t)offsite_now());

        if (json_object_get(json_object_get(note, "check"), "since"))
                return 0;
        return json_object_update_recursive(note, first) < 0 ? -ENOMEM : 0;
}

static int run_cluster(Server *server, Error *error) {
        Offsite *offsite = &server->offsite;
        json_auto_t *note = NULL;
        Error failure = ERROR_NONE;
        int r = offsite_read_notes(offsite, READ_QUORUM, false, error);

        /* Another voter may have finished just before this one got the turn. */
        if (r < 0 || !is_wanted(server) || due(server, json_object_get(offsite->notes, "cluster")) > offsite_now())
                return r;
        note = begin_note(server, json_object_get(offsite->notes, "cluster"));
        if (!note || begin_checks(note) < 0)
                return -ENOMEM;
        r = offsite_survey(offsite, note, &failure) ?: offsite_save_cluster(offsite, note, &failure);
        r = note_result(server, note, r, &failure) ?: verify_if_asked(server, note, NULL);
        if (r < 0)
                return r;
        r = json_object_get(note, "failure") ? 0 : prune_if_due(server, note);
        return r ?: service_put(offsite->system, OFFSITE_CLUSTER_KEY, json_incref(note), 0, error);
}

/* ---- checks ---- */

/* INT64_MAX: a run has to come first. */
static int64_t check_due(const Server *server) {
        const json_t *request = json_object_get(server->offsite.notes, "request");
        const json_t *note = json_object_get(server->offsite.notes, "cluster"), *check = json_object_get(note, "check");

        if (!offsite_has_answered(request, note) || !json_is_object(check))
                return INT64_MAX;
        return offsite_check_due(server->offsite.settings, request, check, offsite_now());
}

/*
 * restic's check would take the repository for itself, for as long as it reads. It does well without, beside machines that
 * save, because it lists the snapshots before it loads the index. Only another computer's prune can mislead it then, so
 * new damage counts once a check with the lock has found it, too.
 */
static int check_part(Server *server, CheckPart part, bool was_damaged, Error *error) {
        const Restic *restic = &server->offsite.restic;
        int r = restic_check(restic, part, false, error);

        if (r != OFFSITE_DAMAGED || was_damaged)
                return r;
        r = hold_repository(server, error);
        if (r == 0) {
                r = restic_check(restic, part, true, error);
                release(server);
        }
        if (r < 0 && r != OFFSITE_DAMAGED)
                return error_prefix(error, r, "it found errors, and could not be repeated with a lock");
        return r;
}

static int run_check(Server *server, Error *error) {
        Offsite *offsite = &server->offsite;
        json_auto_t *note = NULL;
        Error failure = ERROR_NONE;
        json_int_t request;
        CheckPart part;
        json_t *check;
        int r = offsite_read_notes(offsite, READ_QUORUM, false, error);

        if (r < 0 || !is_wanted(server) || check_due(server) > offsite_now())
                return r;
        note = json_incref(json_object_get(offsite->notes, "cluster"));
        check = json_object_get(note, "check");
        request = json_int(json_object_get(offsite->notes, "request"), "request");
        part = offsite_check_part(offsite->settings, check);
        r = check_part(server, part, *json_text(check, "damage"), &failure);
        if (r == 0)
                ui_say(offsite->ui, "Checked the repository, and read part %u of %u of its data\n", part.number,
                       part.count);
        if (note_proof(server, check, r, &failure) < 0 ||
            json_object_update_new(check, json_pack("{s:I, s:I, s:i, s:i}", "request", request, "ended",
                                                    (json_int_t)offsite_now(), "part", (int)part.number, "parts",
                                                    (int)part.count)) < 0)
                return -ENOMEM;
        return service_put(offsite->system, OFFSITE_CLUSTER_KEY, take_ptr(note), 0, error);
}

/* ---- the loop ---- */

static int run_holding(Server *server, const char *key, int (*run)(Server *, Error *), Error *error) {
        int r = hold(server, key, error);

        if (r < 0)
                return r == -EEXIST ? 0 : r;
        r = run(server, error);
        server->probed = clock_monotonic();
        release(server);
        return r;
}

/* A cluster that was set up by hand has no roles, and each machine with secrets may make the backup. */
static bool is_voter(const Server *server) {
        _cleanup_self_ Self self = {0};

        return self_read(server->offsite.system, &self, NULL) < 0 || self.own.role != MACHINE_WORKER;
}

/* A repository that is lost between two runs must not wait for the next to be noticed. Returns the seconds to the next probe. */
static int64_t probe_if_due(Server *server) {
        const int64_t share = json_int(server->offsite.settings, "every") / PROBES_PER_RUN;
        const int64_t every = min_of(max_of(share, (int64_t)PROBE_MIN_SEC), (int64_t)SLEEP_MAX_SEC);
        const int64_t left = every - (int64_t)((clock_monotonic() - server->probed) / USEC_PER_SEC);
        Error failure = ERROR_NONE;

        if (left > 0)
                return left;
        /* The run has more patience, and it is its result that counts. */
        if (restic_probe(&server->offsite.restic, &failure) < 0) {
                ui_complain(server->offsite.ui, "cannot open the repository: %s", failure.text);
                server->alarm = offsite_now();
        }
        server->probed = clock_monotonic();
        return 0;
}

/* Does one thing that is due. *ret_pause: the seconds until the next look, unless the store changes before. */
static int step(Server *server, int64_t *ret_pause, Error *error) {
        const int r = offsite_read_notes(&server->offsite, READ_QUORUM, false, error);
        const json_t *notes = server->offsite.notes;
        int64_t copies, cluster = SLEEP_MAX_SEC, check = SLEEP_MAX_SEC;

        *ret_pause = SLEEP_MAX_SEC;
        if (r == 0 && errand_is_open(notes, server->id)) {
                *ret_pause = 0;
                return errand_run(&server->offsite, server->id, error);
        }
        if (r < 0 || !is_wanted(server))
                return r;
        server->offsite.restic.writer = writers_own(json_object_get(notes, "request"));
        copies = due(server, json_object_get(json_object_get(notes, "machines"), server->id)) - offsite_now();
        if (is_voter(server)) {
                cluster = due(server, json_object_get(notes, "cluster")) - offsite_now();
                check = check_due(server) - offsite_now();
        }
        *ret_pause = 0;
        if (copies <= 0 && !json_object_get(notes, "pruning"))
                return run_holding(server, server->busy_key.text, run_copies, error);
        if (cluster <= 0 && !json_object_get(notes, "turn"))
                return run_holding(server, OFFSITE_TURN_KEY, run_cluster, error);
        if (check <= 0 && !json_object_get(notes, "turn"))
                return run_holding(server, OFFSITE_TURN_KEY, run_check, error);
        *ret_pause = min_of(copies > 0 ? copies : HOLD_SEC, cluster > 0 ? cluster : HOLD_SEC);
        *ret_pause = min_of(*ret_pause, check > 0 ? check : HOLD_SEC);
        if (is_voter(server) ||
            json_array_size(
                    json_object_get(json_object_get(json_object_get(notes, "machines"), server->id), "volumes")) > 0)
                *ret_pause = min_of(*ret_pause, probe_if_due(server));
        return 0;
}

/* The keys that this machine held before a restart would make the others wait until they expire. */
static void release_earlier(Server *server) {
        const char *const keys[] = {server->busy_key.text, OFFSITE_PRUNING_KEY, OFFSITE_TURN_KEY};

        for (size_t i = 0; i < ARRAY_SIZE(keys); i++) {
                _cleanup_keys_ Keys found = {0};

                if (system_get(server->offsite.system, STORE_HERE, keys[i], READ_QUORUM, &found, NULL) == 0 &&
                    found.values.length > 0 && str_equals(found.values.items[0], server->id))
                        (void)system_clear(server->offsite.system, STORE_HERE, keys[i], NULL);
        }
}

static int prepare(Server *server, const char *directory, Error *error) {
        _cleanup_free_ char *path = str_printf("%s/" OFFSITE_SETTINGS_FILE, directory);
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        Offsite *offsite = &server->offsite;
        char full[HOST_TEXT_MAX];
        Key own;
        int r;

        offsite->system = system_new(&(SystemConfig){0});
        if (!path || !offsite->system)
                return -ENOMEM;
        r = file_read(path, FILE_SMALL_MAX, &text, error)
                    ?: offsite_settings_parse(buffer_text(&text), &offsite->settings, error);
        if (r < 0)
                return r;
        r = self_read_id(offsite->system, server->id, error) ?: file_make_folder(OFFSITE_DIRECTORY, 0700, error);
        if (r < 0)
                return r;
        (void)system_host_name(offsite->system, server->name, full);
        own = key_in(OFFSITE_MACHINE_KEYS, server->id);
        server->note_key = key_in(own.text, OFFSITE_NOTE_NAME);
        server->busy_key = key_in(own.text, OFFSITE_BUSY_NAME);
        offsite->restic = (Restic){.machine = server->name, .is_service = true, .tick = renew, .userdata = server};
        offsite_prepare_restic(offsite);
        wake_fd = eventfd(0, EFD_CLOEXEC);
        if (wake_fd < 0)
                return error_set_errno(error, -errno, "cannot wait for the store");
        return system_follow(offsite->system, OFFSITE_KEYS, on_changed, error);
}

int offsite_serve(FleetClient *fleet, const Ui *ui, const char *directory, Error *error) {
        Server server = {.offsite = {.fleet = fleet, .ui = ui}, .probed = clock_monotonic()};
        int r = prepare(&server, directory, error);

        if (r < 0) {
                offsite_deinit(&server.offsite);
                return r;
        }
        (void)ui_check(ui, scratch_clear(error), error);
        release_earlier(&server);
        for (;;) {
                int64_t pause;

                r = step(&server, &pause, error);
                ui->flush();
                if (r < 0 && !server.has_waited)
                        (void)ui_check(ui,
                                       fleet_error_may_pass(r) ? r : error_prefix(error, r, "waiting for the store"),
                                       error);
                server.has_waited = r < 0;
                if (r < 0)
                        system_sleep(server.offsite.system, AWAY_SEC * USEC_PER_SEC);
                else
                        sleep_until_changed(pause);
        }
}
