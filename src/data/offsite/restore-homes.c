/*
 * Chooses the homes of a restore. The scheduler knows what services demand, and nothing of the size of their data. So this
 * takes the parts from the largest to the smallest, and asks the scheduler about each machine that has room. Of the machines on
 * which the part's units can run, it takes the one that leaves the fewest other units without a place.
 */
#include <errno.h>

#include "base/json.h"
#include "data/offsite/restore-plan.h"

/* Which machine is tried first. The later orders are used only if the data does not fit by the earlier ones. */
typedef enum Order { ORDER_SCHEDULER, ORDER_ROOMIEST, ORDER_TIGHTEST, ORDERS } Order;

typedef struct Placing {
        const RestoreFacts *facts;
        Order order;
        json_t *looks;      /* a copy, whose disks have the room that is left */
        RestoreGuess guess; /* has the parts that are placed */
        StringList placed;  /* the units that have a place, and must keep it */
} Placing;

static void guess_deinit(RestoreGuess *guess) {
        json_decref(guess->homes);
        string_list_deinit(&guess->started);
        string_list_deinit(&guess->unbound);
}

static void placing_deinit(Placing *placing) {
        json_decref(placing->looks);
        guess_deinit(&placing->guess);
        string_list_deinit(&placing->placed);
}

/* ---- room ---- */

/* The number of free bytes on the disk that the volume would lie on. "" stands for the copies. */
static json_t *find_room(const Placing *placing, const char *machine, const char *volume) {
        const json_t *look = json_object_get(placing->looks, machine);

        return json_object_get(json_object_get(look, "disks"), json_text(json_object_get(look, "places"), volume));
}

static void take_room(json_t *room, json_int_t bytes) {
        (void)json_integer_set(room, json_integer_value(room) - bytes);
}

static bool has_room(const json_t *room, const RestorePart *part) {
        return room && json_integer_value(room) >= (json_int_t)part->bytes;
}

static bool can_fetch(const Placing *placing, const char *machine, const RestorePart *part) {
        return !json_object_get(json_object_get(placing->looks, machine), "failure") &&
               has_room(find_room(placing, machine, ""), part);
}

/* The copy lies beside the volume if there is room for both. Otherwise another machine fetches it, and fleet sends it over. */
static const char *choose_holder(const Placing *placing, const RestorePart *part, const char *home) {
        const char *best = NULL, *machine;
        const json_t *look;

        if (part->copy)
                return json_text(part->source, "machine");
        if (part->leader || can_fetch(placing, home, part))
                return home;
        json_object_foreach (placing->facts->looks, machine, look)
                if (can_fetch(placing, machine, part) &&
                    (!best || json_integer_value(find_room(placing, machine, "")) >
                                      json_integer_value(find_room(placing, best, ""))))
                        best = machine;
        return best;
}

/* NULL if the volumes do not fit on `home`, or their copy fits nowhere. */
static const char *find_holder(Placing *placing, const RestorePart *part, const char *home) {
        json_t *room = find_room(placing, home, part->volumes.items[0]);
        const char *holder;

        if (!has_room(room, part))
                return NULL;
        take_room(room, (json_int_t)part->bytes);
        holder = choose_holder(placing, part, home);
        take_room(room, -(json_int_t)part->bytes);
        return holder;
}

/* ---- the scheduler ---- */

typedef struct Outlook {
        json_t *rows;
        size_t homeless;       /* all units without a place */
        const char *why;       /* the reason for one of the part's or of `placed`; NULL: they all have one */
        const char *preferred; /* where the part's first user goes; may be "" */
} Outlook;

static void outlook_deinit(Outlook *outlook) {
        json_decref(outlook->rows);
}

static int set_homes(RestoreGuess *guess, const RestorePart *part, const char *machine) {
        for (size_t i = 0; i < part->volumes.length; i++)
                if (json_object_set_new(guess->homes, part->volumes.items[i], json_string(machine)) < 0)
                        return -ENOMEM;
        return 0;
}

static int add_users(RestoreGuess *guess, const RestorePart *part) {
        if (!part->is_wanted && string_list_add_all(&guess->started, &part->users) < 0)
                return -ENOMEM;
        return part->is_unbound ? string_list_add_all(&guess->unbound, &part->users) : 0;
}

/* `machine` NULL: the scheduler chooses. */
static int foresee(const Placing *placing, const RestorePart *part, const char *machine, Outlook *ret) {
        _cleanup_(guess_deinit) RestoreGuess guess = {.homes = json_copy(placing->guess.homes)};
        const json_t *row;
        size_t i;
        int r;

        if (!guess.homes || string_list_add_all(&guess.started, &placing->guess.started) < 0 ||
            string_list_add_all(&guess.unbound, &placing->guess.unbound) < 0 || add_users(&guess, part) < 0 ||
            (machine && set_homes(&guess, part, machine) < 0))
                return -ENOMEM;
        r = placing->facts->forecast(placing->facts->userdata, &guess, &ret->rows);
        if (r < 0)
                return r;
        ret->preferred = "";
        json_array_foreach (ret->rows, i, row) {
                const bool is_own = string_list_contains(&part->users, json_text(row, "unit"));

                if (is_own && !*ret->preferred)
                        ret->preferred = json_text(row, "to");
                if (!json_flag(row, "homeless"))
                        continue;
                ret->homeless++;
                if (is_own || (!ret->why && string_list_contains(&placing->placed, json_text(row, "unit"))))
                        ret->why = json_text(row, "why");
        }
        return 0;
}

/* ---- one part ---- */

/* A copy that an earlier run has fetched lies where that run meant it to live. */
static bool comes_before(const Placing *placing, const RestorePart *part, const char *preferred, const char *a,
                         const char *b) {
        const json_int_t more = json_integer_value(find_room(placing, a, part->volumes.items[0])) -
                                json_integer_value(find_room(placing, b, part->volumes.items[0]));

        if (part->copy && !part->leader)
                preferred = json_text(part->source, "machine");
        if (placing->order == ORDER_SCHEDULER && str_equals(a, preferred) != str_equals(b, preferred))
                return str_equals(a, preferred);
        return placing->order == ORDER_TIGHTEST ? more < 0 : more > 0;
}

/* An array of the machines' IDs that ends with NULL. The caller frees it. */
static const char **list_machines(const Placing *placing, const RestorePart *part, const char *preferred) {
        const char **machines = calloc(json_object_size(placing->looks) + 1, sizeof(*machines));
        const char *machine;
        const json_t *look;
        size_t count = 0;

        json_object_foreach (machines ? placing->facts->looks : NULL, machine, look) {
                size_t at = count++;

                for (; at > 0 && comes_before(placing, part, preferred, machine, machines[at - 1]); at--)
                        machines[at] = machines[at - 1];
                machines[at] = machine;
        }
        return machines;
}

static int settle(Placing *placing, RestorePart *part, const char *home, bool can_run) {
        part->hindrance = HINDRANCE_NONE;
        part->holder = find_holder(placing, part, home);
        part->home = home;
        take_room(find_room(placing, home, part->volumes.items[0]), (json_int_t)part->bytes);
        if (!part->copy && !part->leader)
                take_room(find_room(placing, part->holder, ""), (json_int_t)part->bytes);
        if (can_run &&
            (string_list_add_all(&placing->placed, &part->users) < 0 || add_users(&placing->guess, part) < 0))
                return -ENOMEM;
        return set_homes(&placing->guess, part, home);
}

/* Gives the part a home on which its services can run, or else a hindrance. */
static int try_machines(Placing *placing, RestorePart *part) {
        _cleanup_(outlook_deinit) Outlook free_choice = {0};
        _cleanup_free_ const char **machines = NULL;
        const char *best = NULL;
        size_t fewest = SIZE_MAX;
        int r = foresee(placing, part, NULL, &free_choice);

        if (r < 0)
                return r;
        machines = list_machines(placing, part, free_choice.preferred);
        if (!machines)
                return -ENOMEM;
        part->hindrance = HINDRANCE_NO_MACHINE;
        for (size_t i = 0; machines[i] && fewest > free_choice.homeless; i++) {
                const bool fits = find_holder(placing, part, machines[i]);
                _cleanup_(outlook_deinit) Outlook outlook = {0};

                r = foresee(placing, part, machines[i], &outlook);
                if (r < 0)
                        return r;
                if (outlook.why && !part->why && !(part->why = strdup(outlook.why)))
                        return -ENOMEM;
                if (!outlook.why && !fits)
                        part->hindrance = HINDRANCE_NO_ROOM;
                if (outlook.why || !fits || outlook.homeless >= fewest)
                        continue;
                best = machines[i];
                fewest = outlook.homeless;
        }
        return best ? settle(placing, part, best, true) : 0;
}

/* The data of a stopped service comes back although the service could not start. */
static int place_anywhere(Placing *placing, RestorePart *part) {
        _cleanup_free_ const char **machines = list_machines(placing, part, "");

        if (!machines)
                return -ENOMEM;
        part->hindrance = HINDRANCE_NO_ROOM;
        for (size_t i = 0; machines[i]; i++)
                if (find_holder(placing, part, machines[i]))
                        return settle(placing, part, machines[i], false);
        return 0;
}

static int place(Placing *placing, RestorePart *part) {
        int r = try_machines(placing, part);

        if (r < 0 || part->home)
                return r;
        if (part->hindrance == HINDRANCE_NO_MACHINE) {
                part->is_unbound = true;
                r = try_machines(placing, part);
        }
        if (r < 0 || part->home)
                return r;
        part->is_unbound = false;
        return part->is_wanted ? 0 : place_anywhere(placing, part);
}

/* ---- all parts ---- */

/* Running services choose before stopped ones, and large volumes before small ones. */
static RestorePart *find_next(const RestorePlan *plan) {
        RestorePart *next = NULL;

        restore_foreach (plan, part) {
                if (!part->source || part->home || part->hindrance != HINDRANCE_NONE)
                        continue;
                if (!next || (part->is_wanted != next->is_wanted ? part->is_wanted : part->bytes > next->bytes))
                        next = part;
        }
        return next;
}

/* Volumes that hold the same data are recovered by one order, which takes all of them or none. */
static int hinder_same_data(RestorePlan *plan) {
        restore_foreach (plan, part)
                restore_foreach (plan, other) {
                        if (part->hindrance == HINDRANCE_NONE || other->hindrance != HINDRANCE_NONE ||
                            (part->leader ?: part) != (other->leader ?: other))
                                continue;
                        free(take_ptr(other->why));
                        other->hindrance = part->hindrance;
                        other->home = other->holder = NULL;
                        other->is_unbound = false;
                        if (part->why && !(other->why = strdup(part->why)))
                                return -ENOMEM;
                }
        return 0;
}

/* *ret_crowded: how many parts have found no room. */
static int place_all(const RestoreFacts *facts, RestorePlan *plan, Order order, size_t *ret_crowded) {
        _cleanup_(placing_deinit) Placing placing = {
                .facts = facts, .order = order, .looks = json_deep_copy(facts->looks), .guess.homes = json_object()};
        size_t crowded = 0;

        if (!placing.looks || !placing.guess.homes)
                return -ENOMEM;
        restore_foreach (plan, part) {
                if (!part->source)
                        continue;
                free(take_ptr(part->why));
                part->home = part->holder = NULL;
                part->is_unbound = false;
                part->hindrance = HINDRANCE_NONE;
        }
        for (RestorePart *part = find_next(plan); part; part = find_next(plan)) {
                const int r = place(&placing, part);

                if (r < 0)
                        return r;
                crowded += part->hindrance == HINDRANCE_NO_ROOM;
        }
        *ret_crowded = crowded;
        return hinder_same_data(plan);
}

int restore_plan_place(const RestoreFacts *facts, RestorePlan *plan) {
        size_t fewest = SIZE_MAX, crowded;
        Order best = ORDER_SCHEDULER;

        for (Order order = ORDER_SCHEDULER; order < ORDERS; order++) {
                const int r = place_all(facts, plan, order, &crowded);

                if (r < 0 || crowded == 0)
                        return r;
                if (crowded >= fewest)
                        continue;
                best = order;
                fewest = crowded;
        }
        return place_all(facts, plan, best, &crowded);
}
