#pragma once
/*
 * A team is the units that Together= joins, directly or by way of others. Users call it a group; here that word is
 * taken by Spread=. Inactive units are members, and templates are not. Pure.
 *
 * The first member is placed by a decision for the whole team, and the others follow it. From then on the team moves
 * only as a whole (schedule_move()). Once one of its volumes has a home, it runs there or nowhere.
 */

#include "fleet/schedule/schedule.h"

/* Where a team is. Borrows from the picture. */
typedef struct TeamSurvey {
        bool wanted;                 /* a member is */
        bool stops_on_partition;     /* a placed member does */
        size_t placed;               /* members that occupy a machine */
        PictureUnit *oldest;         /* of these; NULL: none */
        const PictureMachine *place; /* its machine */
        bool split;                  /* another is elsewhere, because two teams have become one */
        const char *volume, *home;   /* a member's volume, if possible one with a home; either may be NULL */
        const char *stray;           /* a volume with another home: the team cannot come together. NULL: none */
} TeamSurvey;

struct PictureTeam {
        PictureUnits members;
        StringList words; /* its keys in picture->teams */

        /* Answers are kept, since each member asks the same questions. */
        bool surveyed, clash_known;
        TeamSurvey survey;
        const PictureUnit *clash[2];
        uint64_t decided; /* picture->version of `decision`; 0: there is none */
        Decision decision;
        uint64_t planned; /* picture->passes when the planner last looked at it */
};

/* teams.c. Joins the team that the unit's requirements name. -ENOMEM: it has none. */
int picture_join_team(Picture *picture, PictureUnit *unit);
void picture_leave_team(Picture *picture, PictureUnit *unit);
void picture_clear_teams(Picture *picture);
/* Valid until the picture changes. */
const TeamSurvey *team_survey(const Picture *picture, PictureTeam *team);
/* Two members that can never share a machine, or NULL. */
const PictureUnit *const *team_clash(const Picture *picture, PictureTeam *team);
/* The ID of the one machine that a member must go to. NULL: any will do, or with *ret_torn none does. */
const char *team_anchor(const Picture *picture, const PictureUnit *unit, bool *ret_torn);
/* Whether the data of the unit's team keeps it on the machine. */
bool team_is_tied_to(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine);

/* schedule.c. What keeps the whole team off a machine, or OBSTACLE_KINDS. *ret_member: the member that it is about; NULL
 * if it is about their sum. Volumes without a home are taken to get this one. */
ObstacleKind team_obstacle(const Picture *picture, PictureTeam *team, const PictureMachine *machine,
                           const PictureUnit **ret_member);
/* Where the whole team would go. */
Decision team_decide(const Picture *picture, PictureTeam *team);
/* Whether a member's own requirements let it come to the team's machine, once its volumes and peers are there. */
bool team_member_fits(const Picture *picture, const PictureUnit *unit, const PictureMachine *machine);
