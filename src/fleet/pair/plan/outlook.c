/* Goes by the record and the reports alone, so each machine gives the same answer. */
#include "fleet/pair/plan/outlook.h"

#include <errno.h>

#include "base/shell-word.h"
#include "base/text.h"
#include "fleet/recovery/choice.h"
#include "fleet/registry/illness.h"

const char *const mirror_state_names[MIRROR_STATES] = {
        [MIRROR_NONE] = "",       [MIRROR_PREPARING] = "preparing", [MIRROR_PAIRED] = "paired",
        [MIRROR_ALONE] = "alone", [MIRROR_WAITING] = "waiting",     [MIRROR_ENDING] = "ending"};

/* One of the two machines. */
typedef struct Side {
        const char *name;
        bool is_present;
        bool is_usable;         /* a person could choose its data */
        bool has_old_files;     /* of an earlier membership, which nobody has chosen */
        IllnessSet broken_disk; /* its illnesses of that kind */
        PairReport report;
} Side;

static Side find_side(const Registry *registry, const RegistryPair *pair, const PairMember *member) {
        const RegistryMachine *machine = registry_machine(registry, member->machine);
        const PairReport *report = registry_pair_report(registry, member->machine, pair->name);
        Side side = {.name = machine ? registry_hostname(registry, machine) : "",
                     .is_present = machine && machine->present};

        side.name = *side.name ? side.name : member->machine;
        if (side.is_present && report)
                side.report = *report;
        side.broken_disk = registry_illness(machine)->ill & ILLNESSES_OF_BROKEN_DISK;
        side.has_old_files = side.report.standing.since > 0 && side.report.standing.since < member->since &&
                             !pair_member_has_chosen_files(member, side.report.standing.since);
        side.is_usable = side.report.is_whole && side.report.standing.since >= member->since;
        return side;
}

static bool is_current(const Registry *registry, const RegistryPair *pair) {
        return str_equals(pair->record.epoch, registry_epoch(registry));
}

/* ---- a volume that waits ---- */

static void advise_adoption(const char *volume, const char *lost, const Side *left, Buffer *why) {
        (void)buffer_printf(why, ". If %s is gone for good, ", lost);
        if (left->is_usable)
                (void)buffer_printf(why, "\"faering volume adopt %s %s\" goes on with the data there, or ",
                                    shell_word(volume).text, shell_word(left->name).text);
        (void)buffer_printf(why, "\"faering volume recover %s\" starts from a copy", shell_word(volume).text);
}

/* Appends what the mirror waits for. Returns whether a person may have to decide. */
static bool describe_wait(const Registry *registry, const RegistryPair *pair, const char *volume, Buffer *why) {
        const Side home = find_side(registry, pair, &pair->record.home);
        const Side partner = find_side(registry, pair, &pair->record.partner);

        if (registry_partner_is_intact(registry, pair) && !home.report.is_whole) {
                (void)buffer_printf(why, "%s is about to take it over from %s, with all its writes", partner.name,
                                    home.name);
                return false;
        }
        if (home.has_old_files) {
                (void)buffer_printf(why,
                                    "it waits for the right disk on %s, which has older files of the mirror now. A "
                                    "mount may have changed there",
                                    home.name);
                advise_adoption(volume, "that disk", &partner, why);
                return true;
        }
        if (!home.is_present || !home.report.has_files || *home.report.problem) {
                (void)buffer_printf(why, "it waits for %s, since %s may lack the last writes%s%s", home.name,
                                    partner.name, *home.report.problem ? "; " : "", home.report.problem);
                advise_adoption(volume, home.is_present ? "that disk" : home.name, &partner, why);
                return true;
        }
        if (is_current(registry, pair) && (home.report.is_connected || home.report.standing.is_ahead ||
                                           str_equals(home.report.standing.attachment, pair->record.home.attachment))) {
                (void)buffer_printf(why, "%s is mounting it", home.name);
                return false;
        }
        (void)buffer_printf(
                why, "it waits until %s and %s have compared their disks, since either may have the later writes",
                home.name, partner.name);
        if (partner.is_present)
                (void)buffer_printf(why,
                                    ". If they cannot, \"faering volume adopt %s MACHINE\" chooses the data of one",
                                    shell_word(volume).text);
        else
                advise_adoption(volume, partner.name, &home, why);
        return true;
}

static bool is_mounted(const Registry *registry, const RegistryPair *pair) {
        return is_current(registry, pair) && find_side(registry, pair, &pair->record.home).report.size > 0;
}

VolumeVerdictKind mirror_amend_verdict(const Registry *registry, const char *volume, VolumeVerdictKind kind,
                                       Buffer *why) {
        const RegistryPair *pair = registry_pair_of(registry, volume);
        bool needs_person;

        if (!pair || !pair_record_is_readable(&pair->record) || is_mounted(registry, pair) || kind == VERDICT_READY ||
            kind == VERDICT_HELD || kind == VERDICT_REMOVING || kind == VERDICT_UNREADABLE || kind == VERDICT_HOME_OLD)
                return kind;
        buffer_clear(why);
        (void)buffer_printf(why, "volume %s is mirrored, and ", volume);
        needs_person = describe_wait(registry, pair, volume, why);
        if (kind == VERDICT_HOME_AWAY || kind == VERDICT_ASKING)
                return kind;
        return needs_person ? VERDICT_MISSING : VERDICT_ASKING;
}

/* ---- a mirror that works ---- */

static void describe_lag(const Registry *registry, MirrorOutlook *outlook) {
        const Side home = find_side(registry, outlook->pair, &outlook->pair->record.home);
        const Side partner = find_side(registry, outlook->pair, &outlook->pair->record.partner);
        const Side *troubled = *partner.report.problem ? &partner : &home;
        const Side *ill = home.broken_disk ? &home : &partner;
        Error *why = &outlook->why;

        outlook->is_stuck = !partner.is_present || ill->broken_disk || *troubled->report.problem;
        outlook->is_busy = partner.report.is_connected && *partner.report.standing.attachment && !ill->broken_disk;
        if (!partner.is_present)
                (void)error_set(why, 0, "%s is away", partner.name);
        else if (ill->broken_disk)
                (void)error_set(why, 0, "%s %s", ill->name, illness_phrase(ill->broken_disk));
        else if (outlook->is_busy)
                (void)error_set(why, 0, "%s catches up, and is at %u%%", partner.name,
                                pair_report_progress(&partner.report));
        else if (*troubled->report.problem)
                (void)error_set(why, 0, "on %s, %s", troubled->name, troubled->report.problem);
        else if (home.report.is_refused)
                (void)error_set(why, 0, "DRBD does not accept the disk of %s", partner.name);
        else if (!partner.report.has_files || !home.report.is_whole)
                (void)error_set(why, 0, "%s makes its files", home.report.is_whole ? partner.name : home.name);
        else
                (void)error_set(why, 0, "%s and %s are not connected", home.name, partner.name);
}

static int describe_paired(const PairView *view, const CopyGroup *group, const PairPlan *plan, MirrorOutlook *outlook) {
        const Side home = find_side(view->registry, outlook->pair, &outlook->pair->record.home);
        const Side partner = find_side(view->registry, outlook->pair, &outlook->pair->record.partner);
        const Side *troubled = *partner.report.problem ? &partner : &home;
        Error obstacle = ERROR_NONE;
        int r = 0;

        if (*troubled->report.problem) {
                outlook->is_stuck = true;
                return error_set(&outlook->why, 0, "on %s, %s", troubled->name, troubled->report.problem);
        }
        if (group->mirror > outlook->size) {
                outlook->is_stuck = plan->is_stuck;
                return error_set(&outlook->why, 0, "%s", plan->is_stuck ? plan->why.text : "it grows");
        }
        if (recovery_is_wanted(group))
                r = recovery_check_partner(view->registry, view->picture, group, outlook->pair, &obstacle);
        if (r == -EAGAIN)
                return error_set(&outlook->why, 0, "its services could not go on there: %s", obstacle.text);
        return r;
}

/* The volume is about to go in or out. */
static void describe_change(const Registry *registry, const PairPlan *plan, MirrorOutlook *outlook) {
        const RegistryTransfer *last = outlook->pair ? pair_find_last_transfer(registry, outlook->pair->name) : NULL;

        outlook->why = plan->why;
        outlook->is_stuck = plan->is_stuck;
        if (last && transfer_is_under_way(&last->record) && transfer_changes_mirroring(&last->record)) {
                outlook->is_stuck = false;
                outlook->is_busy = true;
                (void)error_set(&outlook->why, 0, "its data is being copied");
        } else if (outlook->state == MIRROR_PREPARING && outlook->pair && !plan->is_stuck &&
                   !registry_partner_is_intact(registry, outlook->pair)) {
                describe_lag(registry, outlook);
        } else if (!*outlook->why.text) {
                (void)error_set(&outlook->why, 0, "its next step is about to begin");
        }
}

int mirror_find_outlook(const PairView *view, const CopyGroup *group, const char *volume, MirrorOutlook *ret) {
        const RegistryPair *own = registry_pair_of(view->registry, volume), *wanted = NULL;
        _cleanup_buffer_ Buffer why = BUFFER_INIT;
        _cleanup_pair_plan_ PairPlan plan = {0};
        PairClocks clocks = {0};

        if ((!own && group->mirror == 0) || (own && !pair_record_is_readable(&own->record)))
                return 0;
        if (group->mirror > 0 && pair_find_for_group(view->registry, view->picture, group, &wanted) < 0)
                return -ENOMEM;
        ret->pair = own ?: wanted;
        if ((ret->pair ? pair_plan(view, ret->pair, &clocks, &plan) : pair_plan_first(view, group, &plan)) < 0)
                return -ENOMEM;
        if (ret->pair) {
                ret->size = find_side(view->registry, ret->pair, &ret->pair->record.home).report.size;
                ret->used = find_side(view->registry, ret->pair, &ret->pair->record.home).report.used;
        }
        if (own && !is_mounted(view->registry, own)) {
                ret->state = MIRROR_WAITING;
                ret->is_stuck = describe_wait(view->registry, own, volume, &why);
                return error_set(&ret->why, 0, "%s", text_of(&why));
        }
        if (!own || (own != wanted && group->users.length > 0)) {
                ret->state = own ? MIRROR_ENDING : MIRROR_PREPARING;
                describe_change(view->registry, &plan, ret);
                return 0;
        }
        ret->state = registry_partner_is_intact(view->registry, own) ? MIRROR_PAIRED : MIRROR_ALONE;
        if (ret->state == MIRROR_PAIRED)
                return describe_paired(view, group, &plan, ret);
        describe_lag(view->registry, ret);
        return 0;
}
