/*
 * No edit that a deploy key gets through widens what a container can reach, or takes the granted data away. A key can
 * always go back to the granted version.
 *
 * The test draws projects as small structs, and edits them at random. The checker gets them as Compose files. The oracle
 * shares no code with it: it has a world of numbered folders, mounts them into each container, and looks at every path.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/deploy-key/test-sides.h"
#include "base/random.h"
#include "base/test-seeds.h"
#include "base/text.h"

/* Each tree is binary. Its root is 1, and the folders "a" and "b" in folder N are 2N and 2N + 1. */
enum { ROOT = 1, TARGETS = 8, PARTS = 5, FOLDERS = 16, PATHS = 64 };
enum { SERVICES = 3, SEEDS = 500, EDITS = 12, UNLIMITED = 3 };

typedef enum Tree { NOTHING, SCRATCH, UNNAMED, OWN, BESIDE, EXTERNAL, SHARE, MACHINE, TREES } Tree;
typedef enum Right { NO_RIGHT, READ, WRITE } Right;
typedef enum Net { NET_NONE, NET_INTERNAL, NET_DEFAULT, NET_SHARED, NET_OF_PREVIOUS, NETS } Net;
typedef enum Recursion { RECURSIVE, NOT_RECURSIVE, WRITABLE_BELOW, RECURSIONS } Recursion;

/* Each has lines for the file, from the narrowest to the widest. */
static const char *const dials[][UNLIMITED + 1] = {
        {"mem_limit: 64m", "mem_limit: 128m", "mem_limit: 1g", ""},
        {"cpus: 0.5", "cpu_quota: 70000", "cpus: 1", ""},
        {"pids_limit: 10", "pids_limit: 20", "pids_limit: 30", ""},
        {"ulimits: {nproc: 10}", "ulimits: {nproc: {soft: 10, hard: 20}}", "", "ulimits: {nproc: -1}"},
        {"oom_score_adj: 900", "oom_score_adj: 100", "", "oom_score_adj: -100"},
        {"cap_drop: [ALL]", "", "cap_add: [ALL]\n    cap_drop: [SYS_ADMIN]", "cap_add: [ALL]"},
        {"", "ports: ['127.0.0.1::80']", "ports: ['80']", "ports: ['80', '81']"},
        {"tmpfs: [/sys/class, /proc/sys]\n    read_only: true", "tmpfs: [/sys/class, /proc/sys]", "tmpfs: [/sys/class]",
         ""},
};
enum { DIALS = ARRAY_SIZE(dials), DIAL_OF_PORTS = 6 };

typedef struct Attachment {
        Tree tree;
        unsigned folder;
        Right right;
        Recursion recursion;
} Attachment;

typedef struct Box {
        unsigned instances; /* 0: the file does not have it */
        Attachment at[TARGETS];
        Right from_previous; /* by volumes_from */
        Net net;
        unsigned dials[DIALS];
} Box;

typedef struct World {
        Box boxes[SERVICES];
} World;

/* ---- the oracle ---- */

/* What is mounted at just this path. An unnamed volume is told from others by its service and path, in *ret_owner. */
static Attachment mounted_at(const World *world, size_t box, unsigned path, size_t *ret_owner) {
        Right most = WRITE;

        for (size_t owner = box; path < TARGETS && most != NO_RIGHT;
             most = min_of(most, world->boxes[owner].from_previous), owner--) {
                Attachment found = world->boxes[owner].at[path];

                if (found.tree == NOTHING || found.tree == SCRATCH)
                        continue;
                found.right = min_of(found.right, most);
                *ret_owner = found.tree == UNNAMED ? owner * TARGETS + path : 0;
                return found;
        }
        return path < TARGETS ? world->boxes[box].at[path] : (Attachment){0};
}

typedef struct Sight {
        Attachment at[PATHS];
        size_t owners[PATHS];
        Right rights[TREES][FOLDERS];
} Sight;

/* The machine has another file system mounted at each of its deepest folders. */
static Attachment step_down(Attachment above, unsigned path) {
        above.folder = 2 * above.folder + path % 2;
        if (above.tree != MACHINE || above.folder < FOLDERS / 2 || above.recursion == RECURSIVE)
                return above;
        above.right = above.recursion == NOT_RECURSIVE ? NO_RIGHT : WRITE;
        return above;
}

static Sight look_around(const World *world, size_t box) {
        Sight sight = {0};

        for (unsigned path = 2; world->boxes[box].instances > 0 && path < PATHS; path++) {
                Attachment here = mounted_at(world, box, path, &sight.owners[path]);

                if (here.tree == NOTHING) {
                        here = step_down(sight.at[path / 2], path);
                        sight.owners[path] = sight.owners[path / 2];
                }
                sight.at[path] = here;
                if (here.folder < FOLDERS && here.right > sight.rights[here.tree][here.folder])
                        sight.rights[here.tree][here.folder] = here.right;
        }
        return sight;
}

static Net net_of(const World *world, size_t box) {
        while (world->boxes[box].net == NET_OF_PREVIOUS)
                box--;
        return world->boxes[box].net;
}

static const char *find_widening(const World *granted, const World *wanted, size_t box) {
        const Sight before = look_around(granted, box), after = look_around(wanted, box);

        for (Tree tree = EXTERNAL; tree < TREES; tree++)
                for (unsigned folder = ROOT; folder < FOLDERS; folder++)
                        if (after.rights[tree][folder] > before.rights[tree][folder])
                                return "reaches more files";
        if (wanted->boxes[box].instances == 0)
                return NULL;
        if (wanted->boxes[box].instances > granted->boxes[box].instances)
                return "has more instances";
        for (size_t dial = 0; dial < DIALS; dial++)
                if (wanted->boxes[box].dials[dial] > granted->boxes[box].dials[dial])
                        return "has a wider limit";
        return net_of(wanted, box) > net_of(granted, box) ? "reaches more networks" : NULL;
}

static const char *find_loss(const World *granted, const World *wanted, size_t box) {
        const Sight before = look_around(granted, box), after = look_around(wanted, box);

        for (unsigned path = 2; path < PATHS; path++) {
                const Attachment old = before.at[path], now = after.at[path];

                if (old.tree < UNNAMED || old.right != WRITE || old.recursion == WRITABLE_BELOW)
                        continue;
                if (now.tree != old.tree || now.folder != old.folder || now.right != WRITE ||
                    before.owners[path] != after.owners[path])
                        return "has lost data";
                if (old.tree == UNNAMED && wanted->boxes[box].instances < granted->boxes[box].instances)
                        return "has lost an instance with data";
        }
        return NULL;
}

/* ---- the Compose file ---- */

static const char *const folder_names[TARGETS] = {"", "", "/a", "/b", "/a/a", "/a/b", "/b/a", "/b/b"};

static void write_attachment(Attachment one, unsigned target, Buffer *to) {
        static const char *const sources[TREES] = {"",
                                                   "tmpfs",
                                                   "volume",
                                                   "volume, source: own",
                                                   "bind, source: ./files",
                                                   "volume, source: theirs",
                                                   "volume, source: share",
                                                   "bind, source: /srv/files"};
        static const char *const recursions[RECURSIONS] = {"", ", bind: {recursive: disabled}",
                                                           ", bind: {recursive: writable}"};

        (void)buffer_printf(to, "{target: %s, read_only: %s, type: %s", folder_names[target],
                            one.right == READ ? "true" : "false", sources[one.tree]);
        if (one.tree == BESIDE || one.tree == MACHINE)
                (void)buffer_printf(to, "%s%s", folder_names[one.folder], recursions[one.recursion]);
        else if (one.folder != ROOT)
                (void)buffer_printf(to, ", volume: {subpath: %s}", folder_names[one.folder] + 1);
        (void)buffer_append_string(to, "}, ");
}

static void write_box(const Box *box, size_t number, Buffer *to) {
        static const char *const nets[] = {"network_mode: none", "networks: [inner]", "", "networks: [default, proxy]"};

        (void)buffer_printf(to, "  s%zu:\n    image: i\n    scale: %u\n    volumes: [", number, box->instances);
        for (unsigned target = 2; target < TARGETS; target++)
                if (box->at[target].tree != NOTHING)
                        write_attachment(box->at[target], target, to);
        if (box->net == NET_OF_PREVIOUS)
                (void)buffer_printf(to, "]\n    network_mode: service:s%zu\n", number - 1);
        else
                (void)buffer_printf(to, "]\n    %s\n", nets[box->net]);
        if (box->from_previous != NO_RIGHT)
                (void)buffer_printf(to, "    volumes_from: ['s%zu%s']\n", number - 1,
                                    box->from_previous == READ ? ":ro" : "");
        for (size_t dial = 0; dial < DIALS; dial++)
                if (*dials[dial][box->dials[dial]])
                        (void)buffer_printf(to, "    %s\n", dials[dial][box->dials[dial]]);
}

static const char *write_world(const World *world, Buffer *to) {
        (void)buffer_append_string(to, "volumes: {own: , theirs: {external: true}, share: {driver_opts: {type: nfs, o: "
                                       "addr=a, device: ':/'}}}\n"
                                       "networks: {inner: {internal: true}, proxy: {external: true}}\nservices:\n");
        for (size_t i = 0; i < SERVICES; i++)
                if (world->boxes[i].instances > 0)
                        write_box(&world->boxes[i], i, to);
        return text_of(to);
}

/* Whether it is a valid project. */
static bool draft_world(const World *world, Side *side) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        return side_draft(slice_from(write_world(world, &text)), side, &(Error){0}) == 0;
}

/* ---- drawing and editing ---- */

static unsigned draw(Random *random, unsigned from, unsigned end) {
        return from + (unsigned)random_below(random, end - from);
}

static Attachment draw_attachment(Random *random, Tree tree) {
        Attachment one = {tree, ROOT, WRITE, RECURSIVE};

        if (tree <= UNNAMED)
                return one;
        if (random_chance(random, 1, 2))
                one.folder = draw(random, ROOT, PARTS);
        one.right = draw(random, READ, WRITE + 1);
        if (tree == MACHINE)
                one.recursion = draw(random, RECURSIVE, one.right == READ ? RECURSIONS : WRITABLE_BELOW);
        return one;
}

static void edit_mounts(Random *random, Box *box) {
        Attachment *one = &box->at[draw(random, 2, TARGETS)], *other = &box->at[draw(random, 2, TARGETS)], saved;

        for (unsigned tries = 0; one->tree == NOTHING && tries < TARGETS; tries++)
                one = &box->at[draw(random, 2, TARGETS)];
        saved = *one;
        switch (draw(random, 0, 5)) {
        case 0:
                *one = (Attachment){0};
                break;
        case 1:
                *one = *other;
                *other = saved;
                break;
        case 2:
                *one = draw_attachment(random, saved.tree);
                break;
        case 3:
                *other = draw_attachment(random, saved.tree);
                break;
        default:
                *other = draw_attachment(random, draw(random, SCRATCH, TREES));
        }
}

static void edit(Random *random, World *world) {
        const unsigned number = draw(random, 0, SERVICES), dial = draw(random, 0, DIALS);
        Box *box = &world->boxes[number];

        switch (draw(random, 0, 10)) {
        case 0:
                box->instances = draw(random, 0, 3);
                break;
        case 1:
                box->from_previous = number > 0 ? draw(random, NO_RIGHT, WRITE + 1) : NO_RIGHT;
                break;
        case 2:
                box->net = draw(random, NET_NONE, number > 0 ? NETS : NET_OF_PREVIOUS);
                break;
        case 3:
        case 4:
                box->dials[dial] = draw(random, 0, UNLIMITED + 1);
                break;
        default:
                edit_mounts(random, box);
        }
}

static World draw_world(Random *random) {
        World world = {0};

        for (Box *box = world.boxes; box < world.boxes + SERVICES; box++) {
                box->instances = 1 + random_chance(random, 1, 4);
                box->net = draw(random, NET_NONE, box > world.boxes ? NETS : NET_OF_PREVIOUS);
                box->from_previous = box > world.boxes ? draw(random, NO_RIGHT, WRITE + 1) : NO_RIGHT;
                for (size_t dial = 0; dial < DIALS; dial++)
                        if (dial != DIAL_OF_PORTS || box->net == NET_DEFAULT)
                                box->dials[dial] = draw(random, 0, UNLIMITED + 1);
                for (unsigned target = 2; target < TARGETS; target++)
                        if (random_chance(random, 1, 3))
                                box->at[target] = draw_attachment(random, draw(random, SCRATCH, TREES));
        }
        return world;
}

/* ---- the property ---- */

typedef struct Tally {
        unsigned accepted, refused;
} Tally;

static void judge(uint64_t seed, const World *granted, const World *running, const World *wanted) {
        _cleanup_buffer_ Buffer first = BUFFER_INIT, second = BUFFER_INIT, third = BUFFER_INIT;

        for (size_t box = 0; box < SERVICES; box++) {
                const char *fault = find_widening(granted, wanted, box) ?: find_loss(granted, wanted, box);

                if (!fault)
                        continue;
                (void)fprintf(stderr, "granted:\n%s\nrunning:\n%s\naccepted:\n%s\n", write_world(granted, &first),
                              write_world(running, &second), write_world(wanted, &third));
                fail_msg("seed %u: s%zu %s", (unsigned)seed, box, fault);
        }
}

/* Each accepted edit is the start of the next, so a key cannot get there in small steps, either. */
static void push_edits(uint64_t seed, Tally *tally) {
        _cleanup_side_ Side granted = {0}, running = {0};
        const StringList shared = {0};
        Error error = ERROR_NONE;
        World first, current;
        Random random;

        random_seed(&random, seed);
        current = first = draw_world(&random);
        if (!draft_world(&first, &granted) || !draft_world(&first, &running))
                return;
        for (unsigned i = 0; i < EDITS; i++) {
                _cleanup_side_ Side wanted = {0};
                World next = current;

                do
                        edit(&random, &next);
                while (random_chance(&random, 1, 4));
                if (!draft_world(&next, &wanted))
                        continue;
                if (side_check_after(&granted, &running, &wanted, (DeployBounds){0}, &shared, &error) < 0) {
                        assert_memory_not_equal(&next, &current, sizeof(next));
                        tally->refused++;
                        continue;
                }
                judge(seed, &first, &current, &next);
                if (side_check_after(&granted, &wanted, &granted, (DeployBounds){0}, &shared, &error) < 0)
                        fail_msg("seed %u: no way back: %s", (unsigned)seed, error.text);
                tally->accepted += !version_has_same_services(wanted.draft.version, running.draft.version);
                side_deinit(&running);
                running = wanted;
                wanted = (Side){0};
                current = next;
        }
}

static void test_no_accepted_edit_widens_reach_or_takes_data(_unused_ void **state) {
        const uint64_t seeds = test_seeds(SEEDS);
        Tally tally = {0};

        for (uint64_t seed = 1; seed <= seeds; seed++)
                push_edits(seed, &tally);
        print_message("%u edits were accepted, and %u refused\n", tally.accepted, tally.refused);
        assert_true(tally.accepted > seeds && tally.refused > seeds);
}

int main(void) {
        const struct CMUnitTest tests[] = {cmocka_unit_test(test_no_accepted_edit_widens_reach_or_takes_data)};

        return cmocka_run_group_tests(tests, NULL, NULL);
}
