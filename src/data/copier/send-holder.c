/*
 * Chooses the machine for a copy. The one with the last copy keeps the task while it has room, since only changes go
 * there. Otherwise it is the one that has most room left afterwards. Machines that could not take the group over
 * come after all others.
 */
#include <errno.h>

#include "base/json.h"
#include "data/copier/link.h"
#include "data/copier/send.h"
#include "data/copier/shelf.h"

json_t *sender_request(const Sender *sender, const char *step) {
        const json_t *job = sender->job->json;

        return json_pack("{ss,ss,sO,sO*,sO*,sO*,sO*,sO*}", "step", step, "sender", json_text(job, "machine"), "volumes",
                         sender->volumes, "token", json_object_get(sender->opened, "token"), "transfer",
                         json_object_get(job, "transfer"), "generation", json_object_get(job, "generation"), "asked",
                         json_object_get(job, "asked"), "into", json_object_get(job, "into"));
}

int sender_blame_holder(const Sender *sender, int r, Error *error) {
        return error_prefix(error, r, "cannot send to %s", json_text(sender->holder, "name"));
}

int sender_ask(Sender *sender, json_t *request, json_t **ret, Error *error) {
        json_auto_t *asked = request, *answer = NULL;
        int r = asked ? link_ask(sender->job, sender->holder, asked, &answer, error) : job_out_of_memory(error);

        if (r < 0)
                return sender_blame_holder(sender, r, error);
        if (ret)
                *ret = take_ptr(answer);
        return 0;
}

static int open_session(Sender *sender, json_t *holder, json_t *sizes, Error *error) {
        json_t *request;
        int r;

        json_decref(take_ptr(sender->opened));
        sender->holder = holder;
        request = sender_request(sender, "open");
        (void)json_object_set(request, "files", sender->files);
        (void)json_object_set(request, "sizes", sizes);
        r = sender_ask(sender, request, &sender->opened, error);
        if (r < 0)
                return r;
        index_load(sender->spare, json_text(sender->opened, "base"), &sender->known);
        if (sender->known.length == 0)
                index_load(sender->job->shelf, json_text(sender->opened, "base"), &sender->known);
        return 0;
}

/* This is an estimate. The holder also watches its disk while it receives. */
static int measure_room(Sender *sender, const Scan *all, uint64_t *ret_left, Error *error) {
        const uint64_t room = json_amount(sender->opened, "room");
        _cleanup_scan_ Scan own = {0};
        const Scan *scan = sender->known.length > 0 ? &own : all;
        const int r = scan == &own ? sender_scan(sender, (ScanSpec){0}, &own, error) : 0;

        if (r < 0)
                return r;
        if (scan->changed_bytes >= room)
                return sender_blame_holder(sender, shelf_fail_for_room("its copies", scan->changed_bytes, room, error),
                                           error);
        *ret_left = room - scan->changed_bytes;
        return 0;
}

typedef struct Choice {
        json_t *best;
        uint64_t left;
        Buffer refusals;
        bool temporary; /* one of these is */
} Choice;

static void choice_deinit(Choice *choice) {
        buffer_deinit(&choice->refusals);
}

static void consider(Sender *sender, json_t *holder, const Scan *all, Choice *choice) {
        Error why = ERROR_NONE;
        uint64_t left = 0;
        const int r = open_session(sender, holder, NULL, &why) ?: measure_room(sender, all, &left, &why);

        if (r < 0) {
                (void)buffer_printf(&choice->refusals, "%s%s", buffer_length(&choice->refusals) > 0 ? "; " : "",
                                    why.text);
                choice->temporary = choice->temporary || r == JOB_TEMPORARY;
        } else if (!choice->best || left > choice->left) {
                choice->best = holder;
                choice->left = left;
        }
}

enum { HOLDER_RANKS = 4 };

static unsigned rank_of(const json_t *holder) {
        return (json_flag(holder, "unfit") ? 2U : 0U) + (json_flag(holder, "hasCopy") ? 0U : 1U);
}

int sender_choose_holder(Sender *sender, Error *error) {
        json_t *holders = json_object_get(sender->job->json, "holders"), *holder;
        _cleanup_(choice_deinit) Choice choice = {0};
        _cleanup_scan_ Scan all = {0};
        const int r = sender_scan(sender, (ScanSpec){0}, &all, error) ?: sender_check_counts(sender, &all, error);
        size_t i;

        if (r < 0)
                return r;
        if (json_array_size(holders) == 0)
                return error_set(error, JOB_TEMPORARY, "%s", json_text(sender->job->json, "whyNoHolder"));
        if (!sender_makes_copy(sender))
                return open_session(sender, json_array_get(holders, 0), all.sizes, error);
        for (unsigned rank = 0; rank < HOLDER_RANKS && !choice.best; rank++)
                json_array_foreach (holders, i, holder)
                        if (rank_of(holder) == rank)
                                consider(sender, holder, &all, &choice);
        if (!choice.best)
                return error_set(error, choice.temporary ? JOB_TEMPORARY : -ENOSPC, "%s",
                                 buffer_string(&choice.refusals) ?: "");
        return choice.best == sender->holder ? 0 : open_session(sender, choice.best, NULL, error);
}
