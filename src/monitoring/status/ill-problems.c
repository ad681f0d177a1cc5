/*
 * What the report says of an ill machine: first the cause, then what Faering does about its work, and as the next step the
 * commands for data that waits, and the repair. A message cuts long texts, so the most urgent comes first in each.
 */
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "client/fleet/copies.h"
#include "client/fleet/volumes.h"
#include "data/offsite/notes.h"
#include "monitoring/status/ill-machine.h"
#include "monitoring/status/judge.h"

enum { NAMED_MAX = 5, VOLUMES_MAX = 20 };

/* The machine's name, or a list of units, stands between the two parts. */
typedef struct Phrase {
        const char *before, *after;
} Phrase;

typedef struct IllWords {
        Phrase cause;
        const char *also; /* a sentence for an illness that is not the worst */
        Phrase repair;
} IllWords;

static const IllWords words[ILL_KIND_COUNT] = {
        [ILL_DISK_FAILED] = {{"The disk of ", " has failed"},
                             "A disk has failed, too.",
                             {"Replace the disk. \"journalctl -k\" on ", " shows the kernel's errors."}},
        [ILL_DISK_READ_ONLY] = {{"The disk of ", " has become read-only"},
                                "A disk has also become read-only.",
                                {"Repair the file system, or replace the disk. \"journalctl -k\" on ", " says why."}},
        [ILL_DISK_HANGS] = {{"The disk of ", " hangs"},
                            "A disk hangs, too.",
                            {"Check the disk, or the storage behind it. \"journalctl -k\" on ", " may say why."}},
        [ILL_DISK_FULL] = {{"The disk of ", " is full"}, "A disk is full, too.", {"Make room on ", "."}},
        [ILL_ENGINE_SILENT] = {{"The container engine of ", " does not answer"},
                               "Its container engine does not answer, either.",
                               {"Run \"systemctl restart faering-containers\" on ", ". Its containers keep running."}},
        [ILL_ENGINE_FAILING] = {{"The container engine of ", " cannot start containers"},
                                "It cannot start containers, either.",
                                {"\"journalctl -u faering-containers\" on ", " says why."}},
        [ILL_TUNNEL] = {{"The tunnel of ", " reaches no other machine"},
                        "Its tunnel reaches no other machine, either.",
                        {"Open the tunnel's UDP port in the firewall of ", ", and in that of your provider."}},
        [ILL_PACKET_LOSS] = {{"", " keeps losing packets"},
                             "It also keeps losing packets.",
                             {"If the loss lasts, check the network of ", "."}},
        [ILL_STALLING] = {{"", " keeps stalling"},
                          "It also keeps stalling.",
                          {"If the stalls go on, check the load and the memory of ",
                           ", and its host if it is a virtual machine."}},
        [ILL_FLAPPING] = {{"", " keeps leaving the cluster and coming back"},
                          "It also keeps leaving the cluster.",
                          {"\"journalctl -u faering-fleet\" on ", " says why."}},
        [ILL_OTHER] = {{"", " has an illness that this release does not know"},
                       "It also has an illness that this release does not know.",
                       {"Run \"faering status\" on ", "."}},
};

/* For one unit, and for several. Data that recovers gets a sentence for each volume instead. */
static const Phrase fates[ILL_FATE_COUNT][2] = {
        [ILL_FATE_MOVES] = {{"Faering moves ", " to another machine."}, {"Faering moves ", " to other machines."}},
        [ILL_FATE_RESTS] = {{"Faering stops ", " there, so that another instance has its role."},
                            {"Faering stops ", " there, so that other instances have their roles."}},
        [ILL_FATE_SPARE] = {{"Another instance does the work of ", ", which cannot leave."},
                            {"Other instances do the work of ", ", which cannot leave."}},
        [ILL_FATE_NO_REFUGE] = {{"No machine that is better off can run ", "."},
                                {"No machine that is better off can run ", "."}},
        [ILL_FATE_WANDERED] = {{"Faering leaves ", " there, which has left another machine for the same illness, and "
                                                   "may be the cause."},
                               {"Faering leaves ", " there, which have left other machines for the same illness, and "
                                                   "may be the cause."}},
        [ILL_FATE_UNGUARDED] = {{"The data of ", " waits for you, since it has no automatic recovery."},
                                {"The data of ", " waits for you, since it has no automatic recovery."}},
        [ILL_FATE_STAYS] = {{"Faering does not move ", "."}, {"Faering does not move ", "."}},
};

typedef struct Telling {
        Judge *judge;
        IllMachine ill;
        Buffer text, next;
        Impact impact;
} Telling;

static void telling_deinit(Telling *telling) {
        buffer_deinit(&telling->text);
        buffer_deinit(&telling->next);
}

static Buffer *begin_sentence(Buffer *to) {
        if (buffer_length(to) > 0)
                (void)buffer_append_byte(to, ' ');
        return to;
}

static void write_phrase(const Phrase *phrase, const char *middle, Buffer *to) {
        (void)buffer_printf(begin_sentence(to), "%s%s%s", phrase->before, middle, phrase->after);
}

/* ---- data ---- */

static bool is_well(const json_t *machine) {
        return str_equals(json_text(machine, "state"), "up") && !json_flag(machine, "voteOnly") &&
               !*json_text(machine, "diskFull");
}

/* The holder of the copy is known to take the data. A worker may lack the secrets that the units need. */
static unsigned rank_as_home(const json_t *machine, const json_t *copy) {
        if (!is_well(machine))
                return 0;
        if (json_object_get(machine, "illness")) /* it is recovering */
                return 1;
        if (copy && str_equals(json_text(machine, "id"), json_text(copy, "machine")))
                return 4;
        return str_equals(json_text(machine, "role"), "worker") ? 2 : 3;
}

/* NULL: no machine is well. */
static const json_t *choose_home(const Judge *judge, const json_t *volume) {
        const json_t *copy = copies_spare(volume, &(StringList){0}), *machine, *best = NULL;
        size_t i;

        json_array_foreach (judge->machines, i, machine)
                if (rank_as_home(machine, copy) > rank_as_home(best, copy))
                        best = machine;
        return best;
}

/* The label of a machine without a name of its own is no argument for a command. */
static ShellWord word_for(const json_t *machine) {
        return shell_word(json_text(machine, str_ends_with(json_text(machine, "name"), "...") ? "id" : "name"));
}

static void advise_move(Telling *telling, const char *name, IllFate fate) {
        const json_t *home = choose_home(telling->judge, judge_find_volume(telling->judge, name));
        Buffer *next = begin_sentence(&telling->next);

        if (!home) {
                (void)buffer_printf(next, "There is no well machine to which volume %s could move.", name);
                return;
        }
        if (fate == ILL_FATE_NO_REFUGE)
                (void)buffer_printf(next, "Once %s can run its units, ", json_text(home, "name"));
        (void)buffer_printf(next, "\"faering volume move %s %s\" moves the data without loss.", shell_word(name).text,
                            word_for(home).text);
}

static const json_t *find_absent_copy(const json_t *volume) {
        const json_t *copy;
        size_t i;

        json_array_foreach (json_object_get(volume, "copies"), i, copy)
                if (copies_is_regular(copy) && !json_flag(copy, "present"))
                        return copy;
        return NULL;
}

static void advise_recovery(Telling *telling, const json_t *volume) {
        const json_t *copy = copies_spare(volume, &(StringList){0}), *absent = find_absent_copy(volume);
        const Judge *judge = telling->judge;
        const char *name = json_text(volume, "name");
        Buffer *next = begin_sentence(&telling->next);

        if (copy)
                (void)buffer_printf(next,
                                    "\"faering volume recover %s\" starts now from the copy on %s, which is %s old, "
                                    "and gives up the later writes.",
                                    shell_word(name).text, copies_place(&judge->names, copy).text,
                                    copies_age(copy).text);
        else if (absent)
                (void)buffer_printf(next, "Bring back %s, which has the copy, and run \"faering volume recover %s\".",
                                    copies_place(&judge->names, absent).text, shell_word(name).text);
        else if (offsite_may_have_saved(json_object_get(judge->facts, "offsite"), volume))
                (void)buffer_printf(next, FLEET_OFFSITE_FIRST, name);
        else
                (void)buffer_printf(next,
                                    "Volume %s cannot be read, and has no copy on another machine. Only a repair of "
                                    "the disk or a backup of your own can bring it back.",
                                    name);
}

/* A group moves and recovers as one. Returns one of its volumes that cannot be read, with a copy if possible; or NULL. */
static const json_t *find_unreadable(const Judge *judge, const json_t *first) {
        const json_t *group = json_object_get(first, "group"), *found = judge_is_data_lost(first) ? first : NULL;

        for (size_t i = 0; i < json_array_size(group); i++) {
                const json_t *volume = judge_find_volume(judge, json_item(group, i));

                if (judge_is_data_lost(volume) && !copies_spare(found, &(StringList){0}))
                        found = volume;
        }
        return found;
}

static bool is_leaving(const json_t *volume) {
        return fleet_transfer_of(volume, "move") || fleet_transfer_of(volume, "recover");
}

static void tell_of_recovery(Telling *telling, const char *name) {
        const json_t *volume = judge_find_volume(telling->judge, name);
        const json_t *recovery = json_object_get(volume, "recovery");
        const char *span = json_object_get(recovery, "inSec") ? "inSec" : "afterSec";
        Buffer *text = begin_sentence(&telling->text);

        (void)buffer_printf(text, "Volume %s cannot be read, and ", name);
        if (is_leaving(volume) || !recovery) {
                (void)buffer_append_string(text, "recovers from its copy.");
                return;
        }
        if (str_equals(json_text(recovery, "state"), "held")) {
                (void)buffer_append_string(text, "its recovery is held back.");
                telling->impact |= IMPACT_PERSON;
        } else {
                (void)buffer_printf(text, "recovers from its copy within %s.",
                                    copies_span(json_amount(recovery, span)).text);
        }
        advise_recovery(telling, find_unreadable(telling->judge, volume) ?: volume);
}

static bool stays_behind(IllFate fate) {
        return fate == ILL_FATE_NO_REFUGE || fate == ILL_FATE_WANDERED || fate == ILL_FATE_UNGUARDED ||
               fate == ILL_FATE_STAYS;
}

static void tell_of_volume(Telling *telling, const char *name, IllFate fate) {
        const json_t *volume = judge_find_volume(telling->judge, name);
        const json_t *unreadable = find_unreadable(telling->judge, volume);

        if (fate == ILL_FATE_RECOVERS)
                tell_of_recovery(telling, name);
        else if (!volume) /* without the list of volumes, nobody knows which command would work */
                (void)buffer_printf(begin_sentence(&telling->next),
                                    "\"faering volume list\" shows the state of volume %s.", name);
        else if (is_leaving(volume))
                (void)buffer_printf(begin_sentence(&telling->text), "Volume %s is on its way to another machine.",
                                    name);
        else if (unreadable)
                advise_recovery(telling, unreadable);
        else
                advise_move(telling, name, fate);
}

static void tell_of_data(Telling *telling) {
        _cleanup_string_list_ StringList told = {0};
        const json_t *row;
        size_t i;

        json_array_foreach (telling->ill.work, i, row) {
                const char *name = json_text(row, "volume");
                const IllFate fate = ill_machine_fate(row);

                if (!*name || (!stays_behind(fate) && fate != ILL_FATE_RECOVERS) || string_list_contains(&told, name))
                        continue;
                telling->judge->lacks_memory |= string_list_add(&told, name) < 0;
                if (told.length <= VOLUMES_MAX)
                        tell_of_volume(telling, name, fate);
        }
        if (told.length > VOLUMES_MAX)
                (void)buffer_printf(begin_sentence(&telling->next),
                                    "\"faering volume list\" shows %zu more volumes there.", told.length - VOLUMES_MAX);
}

/* ---- units ---- */

static void tell_of_fate(Telling *telling, IllFate fate) {
        _cleanup_buffer_ Buffer units = BUFFER_INIT;
        const json_t *row;
        size_t count = 0, i;

        json_array_foreach (telling->ill.work, i, row)
                if (ill_machine_fate(row) == fate && count++ < NAMED_MAX)
                        text_list(&units, json_text(row, "unit"));
        if (count > NAMED_MAX)
                (void)buffer_printf(&units, " and %zu more", count - NAMED_MAX);
        if (count > 0 && fates[fate][0].before)
                write_phrase(&fates[fate][count > 1], text_of(&units), &telling->text);
}

static void tell_of_work(Telling *telling) {
        const Judge *judge = telling->judge;
        const IllMachine *ill = &telling->ill;
        const char *general = NULL;

        if (!judge->has_majority || !json_flag(judge->fleet, "current")) {
                (void)buffer_printf(begin_sentence(&telling->text), "That is as last known%s.",
                                    judge->has_majority ? "" : ", and no work moves without a majority");
                return;
        }
        if (json_array_size(judge->machines) == 1)
                general = "There is no other machine to take its work.";
        else if (!ill->moves)
                general = "Moving is turned off there with FLEET_ILLNESS=report.";
        else if (!ill->has_refuge)
                general = "No other machine is better off.";
        else if (ill->illnesses & ILL_BIT(ILL_ENGINE_SILENT))
                general = "It gets no new work. Its services with data stay, since only the engine can stop them.";
        else if (json_array_size(ill->work) == 0)
                general = "It gets no new work, and has none left that this harms.";
        if (general)
                (void)buffer_append_string(begin_sentence(&telling->text), general);
        for (IllFate fate = 0; fate < ILL_FATE_COUNT && json_array_size(judge->machines) > 1; fate++)
                tell_of_fate(telling, fate);
        tell_of_data(telling);
}

/* A fault of a disk, an engine or a firewall does not pass by itself. The others need nobody once the work has left. */
static Impact find_impact(const Judge *judge, const IllMachine *ill) {
        Impact impact = ill->illnesses & ~ILL_UNSTEADY ? IMPACT_PERSON : IMPACT_NONE;
        const json_t *row;
        size_t i;

        json_array_foreach (ill->work, i, row) {
                const IllFate fate = ill_machine_fate(row);

                if (stays_behind(fate) && !is_leaving(judge_find_volume(judge, json_text(row, "volume"))))
                        impact |= IMPACT_PERSON;
                if (fate != ILL_FATE_RESTS && fate != ILL_FATE_SPARE && judge_is_missed(judge, row))
                        impact |= IMPACT_VISITORS;
        }
        return impact;
}

/* ---- the problem ---- */

static void tell_of_cause(Telling *telling) {
        const IllMachine *ill = &telling->ill;
        Buffer *text = &telling->text;

        if (*ill->detail)
                (void)buffer_printf(text, ": %s", ill->detail);
        if (*ill->path)
                (void)buffer_printf(text, " (%s)", ill->path);
        if (!str_ends_with(text_of(text), "."))
                (void)buffer_append_byte(text, '.');
        for (IllKind kind = 0; kind < ILL_KIND_COUNT; kind++)
                if (kind != ill->worst && (ill->illnesses & ILL_BIT(kind)))
                        (void)buffer_append_string(begin_sentence(text), words[kind].also);
}

static void judge_ill_machine(Judge *judge, const char *name, const IllMachine *ill) {
        _cleanup_(telling_deinit) Telling telling = {judge, *ill, BUFFER_INIT, BUFFER_INIT, find_impact(judge, ill)};
        json_auto_t *title = NULL;
        json_t *problem;

        write_phrase(&words[ill->worst].cause, name, &telling.text);
        title = json_string(text_of(&telling.text));
        tell_of_cause(&telling);
        tell_of_work(&telling);
        write_phrase(&words[ill->worst].repair, name, &telling.next);
        judge_add_problem(judge, PROBLEM_ILL, name, buffer_steal_string(&telling.text, NULL),
                          buffer_steal_string(&telling.next, NULL));
        judge_amend_impact(judge, telling.impact);
        problem = json_array_get(judge->problems, json_array_size(judge->problems) - 1);
        judge->lacks_memory |= json_object_set(problem, "title", title) < 0;
}

void judge_ill_machines(Judge *judge) {
        const json_t *machine;
        size_t i;

        json_array_foreach (judge->machines, i, machine) {
                const IllMachine ill = ill_machine_read(judge->fleet, json_object_get(machine, "illness"));
                const char *name = json_text(machine, "name");

                if (ill.illnesses != 0)
                        judge_ill_machine(judge, name, &ill);
                else if (ill.is_recovering && ill.moves)
                        judge_add_note(judge,
                                       "%s has been ill. For five minutes it gets new work only if no other machine "
                                       "can take it.",
                                       name);
                else if (ill.is_recovering)
                        judge_add_note(judge, "%s has been ill within the last five minutes.", name);
        }
}
