/* Keeps keepalived's files, runs the claims, and reports on both; see address.h. fleet/entrance/rules/address-priority.c has the rules. */
#include "fleet/entrance/address.h"

#include <errno.h>
#include <ifaddrs.h>
#include <limits.h>
#include <signal.h>

#include "base/files-paths.h"
#include "base/json.h"
#include "base/log.h"
#include "base/secret.h"
#include "base/text.h"
#include "fleet/entrance/task.h"
#include "net/address.h"
#include "os/file.h"
#include "os/link.h"
#include "os/neighbor.h"
#include "os/run-program.h"

#define PLAN_FILE ENTRANCE_HOME "/addresses.json"
#define CONFIGURATION HOLDER_HOME "/" KEEPALIVED_FILE

enum {
        TICK_MSEC = 1000,
        PATIENT_TICKS = 3, /* for HAProxy, the store and other machines to answer */
};

typedef struct Slot {
        Holder *holder;
        EntranceAddress address; /* its text is empty in a free slot */
        AddressPlace place;
        Tenure tenure;
        bool awaits_majority, is_claimed;
        EntranceTask *claiming;
        Error problem, claim_problem;
} Slot;

struct Holder {
        const EntranceConfig *config;
        uv_timer_t timer;
        json_t *plan, *report;
        Slot slots[ADDRESSES_MAX]; /* by router number */
        HolderProbes probes;
        SecretJob *confirming;
        unsigned ticks;                      /* since the addresses have changed, up to PATIENT_TICKS */
        unsigned silent_ticks, lonely_ticks; /* in a row without HAProxy's answer; without a majority */
        size_t present;                      /* peers at the last tick */
        bool needs_signal;                   /* keepalived may have read an earlier file */
};

/* ---- files ---- */

typedef struct SlotPath {
        char text[sizeof(HOLDER_HOME "/" KEEPALIVED_RIVAL) + INET6_ADDRSTRLEN];
} SlotPath;

static SlotPath path_of(const Slot *slot, const char *suffix) {
        SlotPath path;

        (void)snprintf(path.text, sizeof(path.text), HOLDER_HOME "/%s%s", slot->address.text, suffix);
        return path;
}

/* 1: the file has changed. */
static int keep_file(const char *path, const char *text, Error *error) {
        _cleanup_secret_ Buffer present = BUFFER_INIT;
        int r;

        if (file_read(path, strlen(text), &present, NULL) >= 0 && str_equals(text_of(&present), text))
                return 0;
        r = file_replace(path, 0600, slice_from(text), false, error);
        return r < 0 ? r : 1;
}

static bool keepalived_runs(void) {
        return access(HOLDER_VRRP_PID, F_OK) == 0;
}

/* False: the unit does not run. */
static bool signal_unit(const Holder *holder, int signal) {
        SupervisorState unit;

        return supervisor_state(holder->config->supervisor, ADDRESS_UNIT, &unit) >= 0 && unit.main_pid > 0 &&
               kill(unit.main_pid, signal) == 0;
}

/* With an empty text keepalived ends, and its unit waits again. */
static void configure(Holder *holder, const char *text) {
        if (*text ? keep_file(CONFIGURATION, text, NULL) > 0 : unlink(CONFIGURATION) == 0)
                holder->needs_signal = true;
        if (holder->needs_signal && keepalived_runs() && signal_unit(holder, *text ? SIGHUP : SIGTERM))
                holder->needs_signal = false;
}

/* A keepalived that was killed leaves its addresses behind. Without a weight, the address is somebody else's. */
static void take_off_link(Slot *slot) {
        if (slot->place.is_here && own_address_is_shared(slot->address.text) &&
            link_remove_address(slot->place.link, slot->address.text) >= 0)
                slot->place.is_here = false;
}

static void withdraw(Slot *slot) {
        take_off_link(slot);
        (void)unlink(path_of(slot, "").text);
}

/* ---- claims ---- */

static void on_claimed(void *userdata, const json_t *result) {
        Slot *slot = userdata;

        slot->claiming = NULL;
        slot->is_claimed = !json_object_get(result, "problem");
        TEXT_COPY(slot->claim_problem.text, json_text(result, "problem"));
        tenure_end_claim(&slot->tenure, slot->is_claimed, clock_monotonic());
        if (slot->is_claimed)
                log_info("claimed the entrance's address %s", slot->address.text);
}

static void start_claim(Slot *slot) {
        json_auto_t *input = json_pack("{ss,ss}", "address", slot->address.text, "script", slot->address.claim);

        if (entrance_task_start(slot->holder->config->loop, "claim", input, on_claimed, slot, &slot->claiming,
                                &slot->claim_problem) >= 0)
                tenure_begin_claim(&slot->tenure);
}

static void forget_claim(Slot *slot) {
        slot->claiming = entrance_task_cancel(slot->claiming);
        slot->awaits_majority = slot->is_claimed = false;
}

static int run_confirm(SecretStore *secrets, SecretJob *job) {
        return secret_store_ask(secrets, &(StoreRequest){.verb = STORE_GET, .key = secrets->prefix, .quorum = true},
                                NULL, &job->error);
}

static void on_confirmed(SecretJob *job) {
        Holder *holder = job->userdata;

        holder->confirming = NULL;
        for (Slot *slot = holder->slots; slot < holder->slots + ADDRESSES_MAX; slot++) {
                if (slot->awaits_majority && job->r >= 0 && link_has_address(slot->place.link, slot->address.text))
                        start_claim(slot);
                slot->awaits_majority = false;
        }
}

/* A machine that is cut off takes the address before it misses the store. So the majority must answer afterwards. */
static void claim_what_is_due(Holder *holder, Usec now) {
        bool must_confirm = false;

        if (holder->confirming)
                return;
        for (Slot *slot = holder->slots; slot < holder->slots + ADDRESSES_MAX; slot++) {
                if (!slot->address.claim || slot->claiming || !tenure_claim_is_due(&slot->tenure, now))
                        continue;
                if (!json_flag(holder->plan, "needsMajority"))
                        start_claim(slot);
                else if (holder->lonely_ticks == 0)
                        slot->awaits_majority = must_confirm = true;
        }
        holder->confirming = must_confirm ? malloc(sizeof(SecretJob)) : NULL;
        if (!holder->confirming)
                return;
        *holder->confirming = (SecretJob){.run = run_confirm, .done = on_confirmed, .userdata = holder};
        secret_service_submit(holder->config->sealing, holder->confirming);
}

/* ---- one address ---- */

/* Says why this machine cannot hold it. A provider's network answers for all addresses, so with a claim nobody is asked. */
static int check(const Slot *slot, const KeepalivedSite *site, Error *error) {
        const EntranceAddress *address = &slot->address;
        struct sockaddr_storage target;

        if (!run_program_is_there("keepalived"))
                return error_set(error, -ENOENT, "keepalived is missing; install it with \"apt install keepalived\"");
        if (!*site->link)
                return error_set(error, -EADDRNOTAVAIL, "none of its links has its own address %s, which VRRP needs",
                                 site->own);
        if (str_equals(address->text, site->own) || (address->is_trial && slot->place.is_here))
                return error_set(error, -EADDRINUSE, "it has that address already; choose one that no machine has");
        if (address->claim)
                return 0;
        if (!*slot->place.link)
                return error_set(error, -ENETUNREACH,
                                 "the address is in none of its networks; one that a provider routes needs --claim");
        if (slot->place.is_edge)
                return error_set(error, -EINVAL, "the first and the last address of a network are reserved");
        if (address->is_trial && address_parse(address->text, 0, &target) == 0 &&
            neighbor_answers(&target, if_nametoindex(slot->place.link), slot->holder->ticks <= 1))
                return error_set(error, -EADDRINUSE, "another device answers at that address; choose a free one");
        return 0;
}

/* Adds the address to keepalived's file, and writes its weight. False: the machine does not compete for it. */
static bool compete(Slot *slot, const KeepalivedSite *site, Usec now, Buffer *file) {
        const Holder *holder = slot->holder;
        char weight[sizeof("-2147483648\n")];

        slot->problem = (Error)ERROR_NONE;
        if (check(slot, site, &slot->problem) < 0 || slot->address.is_trial)
                return false;
        if (holder->silent_ticks >= PATIENT_TICKS)
                TEXT_COPY(slot->problem.text, "its HAProxy does not answer");
        (void)snprintf(weight, sizeof(weight), "%d\n",
                       tenure_weight(&slot->tenure, holder->silent_ticks < PATIENT_TICKS,
                                     holder->lonely_ticks < PATIENT_TICKS, now));
        return keep_file(path_of(slot, "").text, weight, &slot->problem) >= 0 &&
               keepalived_add(site, &slot->address, *slot->place.link ? slot->place.link : site->link, file,
                              &slot->problem) >= 0;
}

static void observe(Slot *slot, bool holds, bool was_apart, Usec now) {
        const bool had_rival = unlink(path_of(slot, KEEPALIVED_RIVAL).text) == 0;

        tenure_observe(&slot->tenure, holds, was_apart || had_rival, now);
        if (holds)
                return;
        forget_claim(slot);
        if (now >= slot->tenure.yields_until)
                slot->claim_problem = (Error)ERROR_NONE;
}

static json_t *describe(const Slot *slot) {
        return json_pack("{sI,sb,sb,ss,ss}", "id", slot->address.id, "holds", slot->tenure.holds, "claimed",
                         slot->is_claimed, "problem", slot->problem.text, "claimProblem", slot->claim_problem.text);
}

/* ---- all of them ---- */

/* Returns whether a partition may have just ended. */
static bool survey(Holder *holder) {
        const bool has_majority = holder->config->has_majority(holder->config->userdata);
        const bool was_lonely = holder->lonely_ticks > 0;
        const size_t before = holder->present;
        _cleanup_free_ char *text = NULL;

        holder->silent_ticks = holder_probe_haproxy(&holder->probes) ? 0 : holder->silent_ticks + 1;
        holder->lonely_ticks = has_majority ? 0 : holder->lonely_ticks + 1;
        if (registry_is_loaded(holder->config->registry))
                holder->present = holder_find_machines(holder->config, holder->plan);
        text = json_dumps(holder->plan, JSON_COMPACT);
        if (text)
                (void)keep_file(PLAN_FILE, text, NULL);
        return (was_lonely && has_majority) || holder->present > before;
}

static void tend(Holder *holder, const struct ifaddrs *links, Usec now) {
        const bool was_apart = survey(holder);
        const AddressPlace own = holder_locate(links, json_text(holder->plan, "own"));
        char shell[PATH_MAX];
        const KeepalivedSite site = {.folder = HOLDER_HOME,
                                     .shell = realpath("/bin/sh", shell) ?: "/bin/sh",
                                     .own = json_text(holder->plan, "own"),
                                     .link = own.is_here ? own.link : "",
                                     .peers = json_object_get(holder->plan, "peers")};
        json_auto_t *unheard = holder_probe_vrrp(&holder->probes, &site, now);
        json_auto_t *report =
                json_pack("{s{},sO*}", "addresses", "unheard", holder->ticks < PATIENT_TICKS ? NULL : unheard);
        _cleanup_buffer_ Buffer file = BUFFER_INIT;

        for (Slot *slot = holder->slots; slot < holder->slots + ADDRESSES_MAX; slot++) {
                bool competes;

                if (!*slot->address.text)
                        continue;
                slot->place = holder_locate(links, slot->address.text);
                competes = compete(slot, &site, now, &file);
                if (!competes) {
                        withdraw(slot);
                } else if (slot->place.is_here && !keepalived_runs()) {
                        take_off_link(slot);
                        (void)signal_unit(holder, SIGTERM); /* in case somebody has only deleted its files */
                }
                observe(slot, competes && slot->place.is_here, was_apart, now);
                (void)json_object_set_new(json_object_get(report, "addresses"), slot->address.text, describe(slot));
        }
        configure(holder, text_of(&file));
        claim_what_is_due(holder, now);
        if (json_equal(report, holder->report))
                return;
        json_decref(holder->report);
        holder->report = take_ptr(report);
        holder->config->wake(holder->config->userdata);
}

static void on_tick(uv_timer_t *timer) {
        Holder *holder = timer->data;
        struct ifaddrs *links;

        if (getifaddrs(&links) < 0)
                return;
        (void)file_make_folder(HOLDER_HOME, 0755, NULL); /* a failure shows when a weight is written */
        tend(holder, links, clock_monotonic());
        freeifaddrs(links);
        (void)keep_file(HOLDER_HOME "/" KEEPALIVED_PULSE, "", NULL);
        holder->ticks += holder->ticks < PATIENT_TICKS;
}

static void fill_slot(Holder *holder, Slot *slot, const EntranceAddress *address) {
        if (address->id != slot->address.id) {
                forget_claim(slot);
                slot->claim_problem = (Error)ERROR_NONE;
                slot->tenure = (Tenure){
                        .holds = slot->tenure.holds, .has_claimed = slot->tenure.has_claimed, .needs_claim = true};
        }
        if (*slot->address.text && !str_equals(address->text, slot->address.text)) {
                withdraw(slot);
                *slot = (Slot){0};
        }
        slot->holder = holder;
        slot->address = *address;
}

static void fill_slots(Holder *holder, const json_t *list) {
        EntranceAddress wanted[ADDRESSES_MAX] = {0}, address;

        for (size_t i = 0; i < json_array_size(list); i++)
                if (entrance_address_read(json_array_get(list, i), &address))
                        wanted[address.router - ADDRESS_PROBE_ROUTER - 1] = address;
        for (size_t i = 0; i < ADDRESSES_MAX; i++)
                fill_slot(holder, &holder->slots[i], &wanted[i]);
}

void holder_set_addresses(Holder *holder, json_t *list) {
        const json_t *before = json_object_get(holder->plan, "list");

        if (list == before || json_equal(list, before) || (list && json_object_set(holder->plan, "list", list) < 0))
                return;
        fill_slots(holder, list);
        holder->ticks = 0;
        (void)json_object_clear(holder->probes.heard); /* a trial counts only what arrives from now on */
        if (list) {
                if (!uv_is_active((uv_handle_t *)&holder->timer))
                        (void)uv_timer_start(&holder->timer, on_tick, 0, TICK_MSEC);
                return;
        }
        (void)uv_timer_stop(&holder->timer);
        configure(holder, "");
        holder_probes_reset(&holder->probes);
        (void)json_object_clear(holder->plan);
        (void)unlink(PLAN_FILE);
        json_decref(take_ptr(holder->report));
}

json_t *holder_report(const Holder *holder) {
        return holder->report;
}

Holder *holder_new(const EntranceConfig *config) {
        Holder *holder = malloc(sizeof(*holder));

        if (!holder)
                return NULL;
        *holder = (Holder){.config = config, .probes = {.haproxy = -1, .vrrp = -1}};
        (void)uv_timer_init(config->loop, &holder->timer);
        holder->timer.data = holder;
        if (str_equals(secret_service_config(config->sealing)->files_dir, FILES_DIRECTORY))
                holder->plan = json_load_file(PLAN_FILE, 0, NULL);
        if (!holder->plan) {
                holder->plan = json_object();
                return holder;
        }
        fill_slots(holder, json_object_get(holder->plan, "list"));
        (void)uv_timer_start(&holder->timer, on_tick, 0, TICK_MSEC);
        return holder;
}

static void on_closed(uv_handle_t *timer) {
        free(timer->data);
}

void holder_close(Holder *holder) {
        for (size_t i = 0; i < ADDRESSES_MAX; i++)
                forget_claim(&holder->slots[i]);
        if (holder->confirming)
                holder->confirming->done = NULL;
        holder_probes_reset(&holder->probes);
        json_decref(holder->plan);
        json_decref(holder->report);
        uv_close((uv_handle_t *)&holder->timer, on_closed);
}
