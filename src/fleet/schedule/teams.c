/* Who is in which team, and where a team is. Membership is kept up at each change; the rest is worked out on demand. */

#include "fleet/schedule/teams.h"

#include <errno.h>

#include "fleet/schedule/homes.h"
#include "fleet/schedule/picture-internal.h"
#include "fleet/schedule/picture-touch.h"
#include "fleet/unit/application-keys.h"

/* ---- membership ---- */

/* Returns the members, which are the caller's and have no team now. */
static PictureUnits dissolve(Picture *picture, PictureTeam *team) {
        PictureUnits members = team->members;

        for (size_t i = 0; i < team->words.length; i++)
                (void)map_remove(&picture->teams, slice_from(team->words.items[i]));
        for (size_t i = 0; i < members.length; i++)
                members.items[i]->team = NULL;
        string_list_deinit(&team->words);
        free(team);
        return members;
}

static int add_member(Picture *picture, PictureTeam *team, PictureUnit *unit) {
        const StringList *words = &unit->requirements->together;

        team->surveyed = team->clash_known = false;
        if (picture_units_add(&team->members, unit) < 0)
                return -ENOMEM;
        unit->team = team;
        picture_touch_unit(picture, unit);
        for (size_t i = 0; i < words->length; i++)
                if (!map_get(&picture->teams, slice_from(words->items[i])) &&
                    (string_list_add(&team->words, words->items[i]) < 0 ||
                     map_put(&picture->teams, slice_from(team->words.items[team->words.length - 1]), team, NULL) < 0))
                        return -ENOMEM;
        return 0;
}

static int absorb(Picture *picture, PictureTeam *team, PictureTeam *other) {
        PictureUnits members = dissolve(picture, other);
        int r = 0;

        for (size_t i = 0; i < members.length && r == 0; i++)
                r = add_member(picture, team, members.items[i]);
        free(members.items);
        return r;
}

int picture_join_team(Picture *picture, PictureUnit *unit) {
        const StringList *words = &unit->requirements->together;
        PictureTeam *team = NULL;

        if (unit->team) /* it has stayed, and its other requirements may be new */
                unit->team->clash_known = false;
        if (unit->team || words->length == 0 || unit->requirements->global ||
            unit_name_split(slice_from(picture_unit_name(unit))).kind == UNIT_NAME_TEMPLATE)
                return 0;
        for (size_t i = 0; i < words->length; i++) {
                PictureTeam *other = map_get(&picture->teams, slice_from(words->items[i]));
                PictureTeam *larger = !team || (other && other->members.length > team->members.length) ? other : team;

                if (team && other && other != team && absorb(picture, larger, larger == team ? other : team) < 0)
                        return -ENOMEM;
                team = larger;
        }
        team = team ?: calloc(1, sizeof(*team));
        if (!team)
                return -ENOMEM;
        if (add_member(picture, team, unit) == 0)
                return 0;
        if (team->members.length == 0)
                free(team);
        return -ENOMEM;
}

/* Whether another member has all of the unit's words, so that the team stays as it is without the unit. */
static bool has_double(const PictureTeam *team, const PictureUnit *unit) {
        for (size_t i = 0; i < team->members.length; i++)
                if (picture_same_words(&team->members.items[i]->requirements->together, &unit->requirements->together))
                        return true;
        return false;
}

/* A member that finds no memory to join again is placed nowhere until it changes. */
void picture_leave_team(Picture *picture, PictureUnit *unit) {
        PictureTeam *team = take_ptr(unit->team);
        PictureUnits members;

        if (!team)
                return;
        picture_units_remove(&team->members, unit);
        if (has_double(team, unit)) {
                team->clash_known = false;
                picture_touch_unit(picture, team->members.items[0]);
                return;
        }
        members = dissolve(picture, team);
        for (size_t i = 0; i < members.length; i++)
                (void)picture_join_team(picture, members.items[i]);
        free(members.items);
}

void picture_clear_teams(Picture *picture) {
        for (size_t i = 0; i < picture->units.length; i++)
                if (picture->units.items[i]->team)
                        free(dissolve(picture, picture->units.items[i]->team).items);
        map_deinit(&picture->teams);
}

/* ---- where it is ---- */

/* The names decide, so that every daemon says the same. */
static void survey_volume(TeamSurvey *survey, const char *volume, const char *home) {
        if (survey->volume && (!home == !survey->home ? strcmp(volume, survey->volume) >= 0 : !home))
                return;
        survey->volume = volume;
        survey->home = home;
}

static void survey_volumes(const Picture *picture, const PictureTeam *team, TeamSurvey *survey) {
        for (int round = 0; round < 2 && (round == 0 || survey->home); round++)
                for (size_t i = 0; i < team->members.length; i++) {
                        const StringList *volumes = &team->members.items[i]->requirements->volumes;

                        for (size_t k = 0; k < volumes->length; k++) {
                                const char *volume = volumes->items[k], *home = picture_home(picture, volume);

                                if (round == 0)
                                        survey_volume(survey, volume, home);
                                else if (home && !str_equals(home, survey->home) &&
                                         strcmp(volume, survey->stray ?: volume) <= 0)
                                        survey->stray = volume;
                        }
                }
}

const TeamSurvey *team_survey(const Picture *picture, PictureTeam *team) {
        TeamSurvey *survey = &team->survey;

        if (team->surveyed)
                return survey;
        *survey = (TeamSurvey){0};
        for (size_t i = 0; i < team->members.length; i++) {
                PictureUnit *unit = team->members.items[i];

                survey->wanted |= unit->desired != UNIT_INACTIVE;
                if (!unit->counted)
                        continue;
                survey->placed++;
                survey->stops_on_partition |= unit->requirements->stop_on_partition;
                survey->split |= survey->place && survey->place != unit->target;
                if (survey->oldest && picture_is_older(survey->oldest, unit))
                        continue;
                survey->oldest = unit;
                survey->place = unit->target;
        }
        survey_volumes(picture, team, survey);
        team->surveyed = true;
        return survey;
}

static bool excludes(const Picture *picture, const PictureUnit *unit, const PictureUnit *other) {
        for (size_t i = 0; i < unit->conflicts.length; i++)
                if (picture_patterns_contain(&other->matched, unit->conflicts.items[i]))
                        return true;
        return unit_colliding_port(unit->requirements, other->requirements) || schedule_replaces(picture, unit, other);
}

const PictureUnit *const *team_clash(const Picture *picture, PictureTeam *team) {
        if (team->clash_known)
                return team->clash[0] ? team->clash : NULL;
        team->clash_known = true;
        team->clash[0] = NULL;
        for (size_t i = 0; i < team->members.length; i++) {
                const PictureUnit *unit = team->members.items[i];

                if (unit->requirements->n_ports + unit->conflicts.length + unit->replaces.length == 0)
                        continue;
                for (size_t k = 0; k < team->members.length; k++)
                        if (k != i && excludes(picture, unit, team->members.items[k])) {
                                team->clash[0] = unit;
                                team->clash[1] = team->members.items[k];
                                return team->clash;
                        }
        }
        return NULL;
}

static bool share_a_word(const PictureUnit *a, const PictureUnit *b) {
        for (size_t i = 0; i < a->requirements->together.length; i++)
                if (string_list_contains(&b->requirements->together, a->requirements->together.items[i]))
                        return true;
        return false;
}

/* False: `id` is a second machine. */
static bool agree(const char **side, const char *id) {
        *side = *side ?: id;
        return !id || str_equals(*side, id);
}

/* In a team that cannot come together, a member belongs where those are that share one of its own words. So each part
 * works as before, and only the unit that joins them has no place. */
static const char *side_of(const Picture *picture, const PictureUnit *unit) {
        const char *side = NULL;

        for (size_t i = 0; i < unit->team->members.length; i++) {
                const PictureUnit *other = unit->team->members.items[i];
                const StringList *volumes = &other->requirements->volumes;

                if (!share_a_word(unit, other))
                        continue;
                if (other->counted && !agree(&side, other->target->id))
                        return NULL;
                for (size_t k = 0; k < volumes->length; k++)
                        if (!agree(&side, picture_home(picture, volumes->items[k])))
                                return NULL;
        }
        return side;
}

const char *team_anchor(const Picture *picture, const PictureUnit *unit, bool *ret_torn) {
        const TeamSurvey *survey = team_survey(picture, unit->team);

        *ret_torn = survey->split || survey->stray;
        return *ret_torn ? side_of(picture, unit) : survey->place ? survey->place->id : survey->home;
}

bool team_is_tied_to(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine) {
        const TeamSurvey *survey = unit->team ? team_survey(picture, unit->team) : NULL;

        return survey && survey->home && (survey->stray || str_equals(survey->home, machine->id));
}
