/*
 * drbd-script: plays commands on the model of drbd.h, and prints both nodes' states after each.
 *
 *     drbd-script FILE…        fails unless the model gives the states in these transcripts
 *     drbd-script - <COMMANDS  prints the transcript of the commands
 *     drbd-script --seed N     prints that of random commands
 *
 * tests/full/test_drbd_model.py plays the same transcripts on real kernels. After each command, all that would happen by
 * itself has happened, but that a resynchronisation waits for the command "resync".
 */
#include <stdio.h>

#include "base/buffer.h"
#include "base/random.h"
#include "base/text.h"
#include "drbd.h"

enum { RANDOM_COMMANDS = 60, WRITES_MAX = 60, MEETINGS_MAX = 4, LINE_SIZE = 512 };

typedef struct Script {
        Drbd drbd;
        unsigned writes;
        bool is_asked[2];      /* a handler waits for "agree" or "refuse" */
        unsigned asked_for[2]; /* the node's connections when the last one was called */
} Script;

static void settle(Script *script) {
        Drbd *drbd = &script->drbd;

        for (int i = 0; i < MEETINGS_MAX; i++) {
                for (size_t k = 0; k < 2; k++) {
                        DrbdNode *node = &drbd->nodes[k];

                        drbd_notice(drbd, node);
                        if (node->handler_calls > 0) {
                                script->is_asked[k] = true;
                                script->asked_for[k] = node->connections;
                        }
                        node->handler_calls = node->cached = 0;
                }
                if (drbd_can_meet(drbd))
                        drbd_meet(drbd, NULL);
                drbd_begin_resync(drbd);
        }
}

static bool promote(Drbd *drbd, DrbdNode *node, bool handler_agrees) {
        node->suspends = true;
        if (drbd_promotion_asks(node) && handler_agrees)
                drbd_outdate_peer(drbd, node, node->connections);
        return drbd_promote(drbd, node);
}

static bool play_on_node(Script *script, size_t index, const char *verb) {
        Drbd *drbd = &script->drbd;
        DrbdNode *node = &drbd->nodes[index];

        if (str_equals(verb, "create first") || str_equals(verb, "create blank"))
                return drbd_create(drbd, node, str_ends_with(verb, "first"));
        if (str_equals(verb, "attach"))
                return drbd_read_meta(node) && drbd_attach(node);
        if (str_equals(verb, "connect") || str_equals(verb, "connect discarding"))
                return drbd_connect(node, str_ends_with(verb, "discarding"));
        if (str_equals(verb, "promote agreed") || str_equals(verb, "promote refused"))
                return promote(drbd, node, str_ends_with(verb, "agreed"));
        if (str_equals(verb, "demote"))
                return drbd_demote(drbd, node);
        if (str_equals(verb, "down"))
                return drbd_down(node);
        if (str_equals(verb, "disconnect")) {
                drbd_disconnect(drbd, node);
        } else if (str_equals(verb, "resume")) {
                node->suspends = false;
                drbd_resume(drbd, node);
        } else if (str_equals(verb, "stop suspending")) {
                node->suspends = false;
        } else if (str_equals(verb, "write")) {
                drbd_write(drbd, node, ++script->writes);
        } else if (str_equals(verb, "break") || str_equals(verb, "mend")) {
                node->is_broken = str_equals(verb, "break");
        } else if (str_equals(verb, "reboot")) {
                drbd_power_off(drbd, node);
                node->is_broken = script->is_asked[index] = false;
        } else if (str_equals(verb, "agree") || str_equals(verb, "refuse")) {
                if (script->is_asked[index] && str_equals(verb, "agree"))
                        drbd_outdate_peer(drbd, node, script->asked_for[index]);
                script->is_asked[index] = false;
        } else {
                (void)fprintf(stderr, "drbd-script: \"%s\" is not a command\n", verb);
                exit(2);
        }
        return true;
}

static bool play(Script *script, const char *command) {
        Drbd *drbd = &script->drbd;

        if (str_equals(command, "cut") || str_equals(command, "plug")) {
                drbd_cut(drbd, str_equals(command, "cut"));
                return true;
        }
        if (str_equals(command, "resync")) {
                (void)drbd_finish_target(drbd);
                drbd_finish_source(drbd);
                return true;
        }
        if (str_equals(command, "blackout")) {
                (void)play_on_node(script, 0, "reboot");
                return play_on_node(script, 1, "reboot");
        }
        /* A write that is sent before the node has noticed the cut. With " and break", its disk breaks by then, too. */
        if (str_starts_with(command + 1, " write into cut")) {
                drbd_cut(drbd, true);
                (void)play_on_node(script, command[0] == 'b', "write");
                return !str_ends_with(command, " and break") || play_on_node(script, command[0] == 'b', "break");
        }
        return play_on_node(script, command[0] == 'b', strlen(command) > 2 ? command + 2 : command);
}

static void describe_node(const Script *script, size_t index, Buffer *to) {
        static const char *const outcomes[] = {"", " waiting", " waiting", " done", " failed"};
        const DrbdNode *node = &script->drbd.nodes[index];
        const DrbdState *state = &node->state;

        if (state->role == PAIR_ROLE_NONE)
                (void)buffer_printf(to, "down");
        else if (state->role == PAIR_ROLE_SECONDARY && state->link == PAIR_LINK_STANDALONE &&
                 state->disk == PAIR_DISK_NONE) /* the kernel shows nothing of its peer */
                (void)buffer_printf(to, "StandAlone Secondary/Unknown Diskless/DUnknown");
        else
                (void)buffer_printf(to, "%s %s/%s %s/%s", pair_link_names[state->link], pair_role_names[state->role],
                                    pair_role_names[state->peer_role], pair_disk_names[state->disk],
                                    pair_disk_names[state->peer_disk]);
        (void)buffer_printf(to, "%s%s%s has", state->is_frozen ? " frozen" : "", script->is_asked[index] ? " asks" : "",
                            outcomes[node->write_state]);
        for (unsigned write = 1; write <= script->writes; write++)
                if (write_set_has(&node->data, write))
                        (void)buffer_printf(to, " %u", write);
}

/* Appends "COMMAND: ok | STATE | STATE". */
static void take_step(Script *script, const char *command, Buffer *line) {
        const bool has_succeeded = play(script, command);

        settle(script);
        (void)buffer_printf(line, "%s: %s | ", command, has_succeeded ? "ok" : "fails");
        describe_node(script, 0, line);
        (void)buffer_printf(line, " | ");
        describe_node(script, 1, line);
}

static void print_step(Script *script, const char *command) {
        _cleanup_buffer_ Buffer line = BUFFER_INIT;

        take_step(script, command, &line);
        (void)puts(text_of(&line));
}

/* With `compares`, each line must be what the model gives. Otherwise that is printed. */
static bool read_script(FILE *file, const char *name, bool compares) {
        static Script script;
        char text[LINE_SIZE];

        script = (Script){0};
        for (unsigned number = 1; fgets(text, sizeof(text), file); number++) {
                _cleanup_buffer_ Buffer line = BUFFER_INIT;
                _cleanup_free_ char *command = strndup(text, strcspn(text, ":\n"));

                text[strcspn(text, "\n")] = '\0';
                if (!*text || *text == '#')
                        (void)buffer_append_string(&line, text);
                else if (command)
                        take_step(&script, command, &line);
                if (!compares)
                        (void)puts(text_of(&line));
                if (compares && !str_equals(text, text_of(&line))) {
                        (void)printf("%s:%u: DRBD gave\n  %s\nand the model gives\n  %s\n", name, number, text,
                                     text_of(&line));
                        return false;
                }
        }
        return true;
}

/* ---- random commands ---- */

/* One that fleet could give in this state if its rules were wrong, or a fault. NULL: the draw is of no use. */
static const char *draw_verb(const Script *script, size_t index, Random *random) {
        const DrbdNode *node = &script->drbd.nodes[index];
        const DrbdState *state = &node->state;
        const bool is_up = state->role != PAIR_ROLE_NONE, is_primary = state->role == PAIR_ROLE_PRIMARY;
        const bool is_alone = is_up && state->link == PAIR_LINK_STANDALONE, has_disk = state->disk != PAIR_DISK_NONE;
        const bool may_write = is_primary && script->writes < WRITES_MAX && node->write_state != DRBD_WRITE_QUEUED &&
                               node->write_state != DRBD_WRITE_SENT;
        const bool may_promote = !is_primary && state->disk >= PAIR_DISK_CONSISTENT && !script->is_asked[index];
        /* Without these two, most scripts would end early in two histories that never meet again. */
        const bool is_behind = script->drbd.nodes[1 - index].state.peer_disk <= PAIR_DISK_OUTDATED;
        const bool are_apart = is_primary && is_behind && !drbd_state_is_connected(state);
        const struct {
                const char *verb;
                unsigned weight;
                bool fits;
        } verbs[] = {
                {"attach", 20, !is_up && !node->is_broken},
                {"connect", 8, is_alone && has_disk},
                {"connect discarding", is_behind ? 20 : 3, is_alone && has_disk && !is_primary},
                {"disconnect", 2, is_up && !is_alone},
                {"promote agreed", is_behind ? 1 : 6, may_promote},
                {"promote refused", is_behind ? 0 : 2, may_promote},
                {"demote", are_apart ? 10 : 2, is_primary && !state->is_frozen},
                {"resume", 3, state->is_frozen},
                {"down", has_disk ? 2 : 20, is_alone && !is_primary && !script->is_asked[index]},
                {"write", node->is_broken ? 20 : 4, may_write},
                {"write into cut", 3, may_write && drbd_state_is_connected(state)},
                {"agree", 5, script->is_asked[index] && has_disk},
                {"refuse", 2, script->is_asked[index]},
                {"break", 1, has_disk && !node->is_broken && state->link == PAIR_LINK_CONNECTED},
                {"mend", 20, node->is_broken && !is_up},
                {"reboot", 1, is_up},
        };
        const size_t drawn = random_below(random, ARRAY_SIZE(verbs));

        return verbs[drawn].fits && random_chance(random, verbs[drawn].weight, 20) ? verbs[drawn].verb : NULL;
}

static void print_random_script(uint64_t seed) {
        static const char *const opening[] = {"a create first",   "b create blank", "a attach",  "b attach",
                                              "a promote agreed", "a connect",      "b connect", "resync"};
        static Script script;
        Random random;

        random_seed(&random, seed);
        for (size_t i = 0; i < ARRAY_SIZE(opening); i++)
                print_step(&script, opening[i]);
        for (int printed = 0; printed < RANDOM_COMMANDS;) {
                const size_t index = random_below(&random, 2);
                const char *verb = draw_verb(&script, index, &random);
                char command[LINE_SIZE];

                if (verb)
                        (void)snprintf(command, sizeof(command), "%c %s", "ab"[index], verb);
                else if (script.drbd.nodes[index].state.link == PAIR_LINK_SOURCE && random_chance(&random, 1, 5))
                        TEXT_COPY(command, "resync");
                else if (random_chance(&random, 1, script.drbd.is_cut ? 30 : 400))
                        TEXT_COPY(command, script.drbd.is_cut ? "plug" : "cut");
                else
                        continue;
                print_step(&script, command);
                printed++;
        }
}

int main(int argc, char **argv) {
        uint64_t seed;

        if (argc == 3 && str_equals(argv[1], "--seed") && str_parse_u64(slice_from(argv[2]), UINT64_MAX, &seed) == 0) {
                print_random_script(seed);
                return 0;
        }
        if (argc == 2 && str_equals(argv[1], "-"))
                return !read_script(stdin, "-", false);
        for (int i = 1; i < argc; i++) {
                FILE *file = fopen(argv[i], "re");
                const bool agrees = file && read_script(file, argv[i], true);

                if (!file)
                        perror(argv[i]);
                if (!file || fclose(file) != 0 || !agrees)
                        return 1;
        }
        return argc < 2;
}
