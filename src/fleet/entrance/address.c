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
#include "os/announce.h"
#include "os/file.h"
#include "os/link.h"
#include "os/neighbor.h"
#include "os/run-program.h"

#define PLAN_FILE ENTRANCE_HOME "/addresses.json"
#define CONFIGURATION ADDRESS_HOME "/" KEEPALIVED_FILE

enum {
        TICK_MSEC = 1000,
        PATIENT_TICKS = 3, /* for HAProxy, the store and other machines to answer */
};

typedef struct Slot {
        AddressService *service;
        EntranceAddress address; /* its text is empty in a free slot */
        AddressPlace place;
        AddressPriority priority;
        bool awaits_majority, is_claimed;
        EntranceTask *claiming;
        Error problem, claim_problem;
} Slot;

struct AddressService {
        const EntranceConfig *config;
        uv_timer_t timer;
        json_t *plan, *report;
        Slot slots[ADDRESSES_MAX]; /* by router number */
        AddressProbes probes;
        SecretJob *confirming;
        unsigned ticks;                      /* since the addresses have changed, up to PATIENT_TICKS */
        unsigned silent_ticks, lonely_ticks; /* in a row without HAProxy's answer; without a majority */
        size_t present;                      /* peers at the last tick */
        bool needs_signal;                   /* keepalived may have read an earlier file */
};

/* ---- files ---- */

typedef struct SlotPath {
        char text[sizeof(ADDRESS_HOME "/" KEEPALIVED_RIVAL) + INET6_ADDRSTRLEN];
} SlotPath;

static SlotPath path_of(const Slot *slot, const char *suffix) {
        SlotPath path;

        (void)snprintf(path.text, sizeof(path.text), ADDRESS_HOME "/%s%s", slot->address.text, suffix);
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
        return access(ADDRESS_VRRP_PID, F_OK) == 0;
}

/* False: the unit does not run. */
static bool signal_unit(const AddressService *service, int signal) {
        SupervisorState unit;

        return supervisor_state(service->config->supervisor, ADDRESS_UNIT, &unit) >= 0 && unit.main_pid > 0 &&
               kill(unit.main_pid, signal) == 0;
}

/* With an empty text keepalived ends, and its unit waits again. */
static void configure(AddressService *service, const char *text) {
        if (*text ? keep_file(CONFIGURATION, text, NULL) > 0 : unlink(CONFIGURATION) == 0)
                service->needs_signal = true;
        if (service->needs_signal && keepalived_runs() && signal_unit(service, *text ? SIGHUP : SIGTERM))
                service->needs_signal = false;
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
        address_priority_end_claim(&slot->priority, slot->is_claimed, clock_monotonic());
        if (slot->is_claimed)
                log_info("claimed the entrance's address %s", slot->address.text);
}

static void start_claim(Slot *slot) {
        json_auto_t *input = json_pack("{ss,ss}", "address", slot->address.text, "script", slot->address.claim);

        if (entrance_task_start(slot->service->config->loop, "claim", input, on_claimed, slot, &slot->claiming,
                                &slot->claim_problem) >= 0)
                address_priority_begin_claim(&slot->priority);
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
        AddressService *service = job->userdata;

        service->confirming = NULL;
        for (Slot *slot = service->slots; slot < service->slots + ADDRESSES_MAX; slot++) {
                if (slot->awaits_majority && job->r >= 0 && link_has_address(slot->place.link, slot->address.text))
                        start_claim(slot);
                slot->awaits_majority = false;
        }
}

/* A machine that is cut off takes the address before it misses the store. So the majority must answer afterwards. */
static void claim_what_is_due(AddressService *service, Usec now) {
        bool must_confirm = false;

        if (service->confirming)
                return;
        for (Slot *slot = service->slots; slot < service->slots + ADDRESSES_MAX; slot++) {
                if (!slot->address.claim || slot->claiming || !address_priority_claim_is_due(&slot->priority, now))
                        continue;
                if (!json_flag(service->plan, "needsMajority"))
                        start_claim(slot);
                else if (service->lonely_ticks == 0)
                        slot->awaits_majority = must_confirm = true;
        }
        service->confirming = must_confirm ? malloc(sizeof(SecretJob)) : NULL;
        if (!service->confirming)
                return;
        *service->confirming = (SecretJob){.run = run_confirm, .done = on_confirmed, .userdata = service};
        secret_service_submit(service->config->sealing, service->confirming);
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
            neighbor_answers(&target, if_nametoindex(slot->place.link), slot->service->ticks <= 1))
                return error_set(error, -EADDRINUSE, "another device answers at that address; choose a free one");
        return 0;
}

static AddressHealth find_health(const Slot *slot, Usec now) {
        const AddressService *service = slot->service;

        if (!service->config->is_ill(service->config->userdata))
                return ADDRESS_WELL;
        return address_probes_know_holder(&service->probes, &slot->address, now) ? ADDRESS_RELIEVED : ADDRESS_ILL;
}

/* Adds the address to keepalived's file, and writes its weight. False: the machine does not compete for it. */
static bool compete(Slot *slot, const KeepalivedSite *site, Usec now, Buffer *file) {
        const AddressService *service = slot->service;
        char weight[sizeof("-2147483648\n")];

        slot->problem = (Error)ERROR_NONE;
        if (check(slot, site, &slot->problem) < 0 || slot->address.is_trial)
                return false;
        if (service->silent_ticks >= PATIENT_TICKS)
                TEXT_COPY(slot->problem.text, "its HAProxy does not answer");
        (void)snprintf(weight, sizeof(weight), "%d\n",
                       address_priority_weight(&slot->priority, service->silent_ticks < PATIENT_TICKS,
                                               service->lonely_ticks < PATIENT_TICKS, find_health(slot, now), now));
        return keep_file(path_of(slot, "").text, weight, &slot->problem) >= 0 &&
               keepalived_add(site, &slot->address, *slot->place.link ? slot->place.link : site->link, file,
                              &slot->problem) >= 0;
}

static void observe(Slot *slot, bool holds, bool was_apart, Usec now) {
        const bool had_rival = unlink(path_of(slot, KEEPALIVED_RIVAL).text) == 0;

        address_priority_observe(&slot->priority, holds, was_apart || had_rival, now);
        if (holds)
                return;
        forget_claim(slot);
        if (now >= slot->priority.yields_until)
                slot->claim_problem = (Error)ERROR_NONE;
}

/*
 * A machine that is cut off from the others takes the address, too, and its keepalived announces it again and again. If the
 * visitors' router still hears that, the last announcement wins. So the side with the majority announces it at each tick.
 */
static void defend(const Slot *slot) {
        const AddressService *service = slot->service;
        const bool misses_peer = service->present < json_object_size(json_object_get(service->plan, "peers"));

        if (slot->priority.holds && !slot->address.claim && misses_peer && service->lonely_ticks == 0)
                (void)announce_address(slot->place.link, slot->address.text); /* keepalived's own go on */
}

static json_t *describe(const Slot *slot) {
        return json_pack("{sI,sb,sb,ss,ss}", "id", slot->address.id, "holds", slot->priority.holds, "claimed",
                         slot->is_claimed, "problem", slot->problem.text, "claimProblem", slot->claim_problem.text);
}

/* ---- all of them ---- */

/* Returns whether a partition may have just ended. */
static bool survey(AddressService *service) {
        const bool has_majority = service->config->has_majority(service->config->userdata);
        const bool was_lonely = service->lonely_ticks > 0;
        const size_t before = service->present;
        _cleanup_free_ char *text = NULL;

        service->silent_ticks = address_probe_haproxy(&service->probes) ? 0 : service->silent_ticks + 1;
        service->lonely_ticks = has_majority ? 0 : service->lonely_ticks + 1;
        if (registry_is_loaded(service->config->registry))
                service->present = address_find_machines(service->config, service->plan);
        text = json_dumps(service->plan, JSON_COMPACT);
        if (text)
                (void)keep_file(PLAN_FILE, text, NULL);
        return (was_lonely && has_majority) || service->present > before;
}

static void tend(AddressService *service, const struct ifaddrs *links, Usec now) {
        const bool was_apart = survey(service);
        const AddressPlace own = address_locate(links, json_text(service->plan, "own"));
        char shell[PATH_MAX];
        const KeepalivedSite site = {.folder = ADDRESS_HOME,
                                     .shell = realpath("/bin/sh", shell) ?: "/bin/sh",
                                     .own = json_text(service->plan, "own"),
                                     .link = own.is_here ? own.link : "",
                                     .peers = json_object_get(service->plan, "peers")};
        json_auto_t *unheard = address_probe_vrrp(&service->probes, &site, now);
        json_auto_t *report =
                json_pack("{s{},sO*}", "addresses", "unheard", service->ticks < PATIENT_TICKS ? NULL : unheard);
        _cleanup_buffer_ Buffer file = BUFFER_INIT;

        for (Slot *slot = service->slots; slot < service->slots + ADDRESSES_MAX; slot++) {
                bool competes;

                if (!*slot->address.text)
                        continue;
                slot->place = address_locate(links, slot->address.text);
                competes = compete(slot, &site, now, &file);
                if (!competes) {
                        withdraw(slot);
                } else if (slot->place.is_here && !keepalived_runs()) {
                        take_off_link(slot);
                        (void)signal_unit(service, SIGTERM); /* in case somebody has only deleted its files */
                }
                observe(slot, competes && slot->place.is_here, was_apart, now);
                defend(slot);
                (void)json_object_set_new(json_object_get(report, "addresses"), slot->address.text, describe(slot));
        }
        configure(service, text_of(&file));
        claim_what_is_due(service, now);
        if (json_equal(report, service->report))
                return;
        json_decref(service->report);
        service->report = take_ptr(report);
        service->config->wake(service->config->userdata);
}

static void on_tick(uv_timer_t *timer) {
        AddressService *service = timer->data;
        struct ifaddrs *links;

        if (getifaddrs(&links) < 0)
                return;
        (void)file_make_folder(ADDRESS_HOME, 0755, NULL); /* a failure shows when a weight is written */
        tend(service, links, clock_monotonic());
        freeifaddrs(links);
        (void)keep_file(ADDRESS_HOME "/" KEEPALIVED_PULSE, "", NULL);
        service->ticks += service->ticks < PATIENT_TICKS;
}

static void fill_slot(AddressService *service, Slot *slot, const EntranceAddress *address) {
        if (address->id != slot->address.id) {
                forget_claim(slot);
                slot->claim_problem = (Error)ERROR_NONE;
                slot->priority = (AddressPriority){
                        .holds = slot->priority.holds, .has_claimed = slot->priority.has_claimed, .needs_claim = true};
        }
        if (*slot->address.text && !str_equals(address->text, slot->address.text)) {
                withdraw(slot);
                *slot = (Slot){0};
        }
        slot->service = service;
        slot->address = *address;
}

static void fill_slots(AddressService *service, const json_t *list) {
        EntranceAddress wanted[ADDRESSES_MAX] = {0}, address;

        for (size_t i = 0; i < json_array_size(list); i++)
                if (entrance_address_read(json_array_get(list, i), &address))
                        wanted[address.router - ADDRESS_PROBE_ROUTER - 1] = address;
        for (size_t i = 0; i < ADDRESSES_MAX; i++)
                fill_slot(service, &service->slots[i], &wanted[i]);
}

void address_service_set_list(AddressService *service, json_t *list) {
        const json_t *before = json_object_get(service->plan, "list");

        if (list == before || json_equal(list, before) || (list && json_object_set(service->plan, "list", list) < 0))
                return;
        fill_slots(service, list);
        service->ticks = 0;
        address_probes_forget_vrrp(&service->probes); /* a trial counts only what arrives from now on */
        if (list) {
                if (!uv_is_active((uv_handle_t *)&service->timer))
                        (void)uv_timer_start(&service->timer, on_tick, 0, TICK_MSEC);
                return;
        }
        (void)uv_timer_stop(&service->timer);
        configure(service, "");
        address_probes_reset(&service->probes);
        (void)json_object_clear(service->plan);
        (void)unlink(PLAN_FILE);
        json_decref(take_ptr(service->report));
}

json_t *address_service_report(const AddressService *service) {
        return service->report;
}

AddressService *address_service_new(const EntranceConfig *config) {
        AddressService *service = malloc(sizeof(*service));

        if (!service)
                return NULL;
        *service = (AddressService){.config = config, .probes = {.haproxy = -1, .vrrp = -1}};
        (void)uv_timer_init(config->loop, &service->timer);
        service->timer.data = service;
        if (str_equals(secret_service_config(config->sealing)->files_dir, FILES_DIRECTORY))
                service->plan = json_load_file(PLAN_FILE, 0, NULL);
        if (!service->plan) {
                service->plan = json_object();
                return service;
        }
        fill_slots(service, json_object_get(service->plan, "list"));
        (void)uv_timer_start(&service->timer, on_tick, 0, TICK_MSEC);
        return service;
}

static void on_closed(uv_handle_t *timer) {
        free(timer->data);
}

void address_service_close(AddressService *service) {
        for (size_t i = 0; i < ADDRESSES_MAX; i++)
                forget_claim(&service->slots[i]);
        if (service->confirming)
                service->confirming->done = NULL;
        address_probes_reset(&service->probes);
        json_decref(service->plan);
        json_decref(service->report);
        uv_close((uv_handle_t *)&service->timer, on_closed);
}
