/*
 * One attempt reads the epoch, this machine's registration and the record, and then swaps the record. It writes "alone"
 * even if the record says so already, because a "paired" from before the loss may still be on its way.
 */
#include "fleet/pair/handler.h"

#include <errno.h>

#include "base/fleet-keys.h"
#include "base/text.h"

#define REQUEST_TIME (3 * USEC_PER_SEC)
#define PROMOTION_TIME (10 * USEC_PER_SEC) /* "drbdsetup primary" waits for the handler, and blocks other commands */

static void finish(PairHandler *handler, PairAnswer answer, const char *why) {
        handler->call = NULL;
        handler->answer = answer;
        handler->why = why;
        if (handler->answered)
                handler->answered(handler);
}

/* Takes `key`, which may be NULL for want of memory. */
static int send_request(PairHandler *handler, char *key, StoreRequest request, StoreReplied replied) {
        _cleanup_free_ char *owned = key;

        request.key = owned;
        request.quorum = request.verb == STORE_GET;
        request.timeout = REQUEST_TIME;
        return owned ? storeclient_send(handler->client, &request, replied, handler, &handler->call) : -ENOMEM;
}

static void go_on_with(PairHandler *handler, char *key, StoreRequest request, StoreReplied replied) {
        if (send_request(handler, key, request, replied) < 0)
                finish(handler, PAIR_ANSWER_OPEN, "it is out of memory");
}

static char *record_key(const PairHandler *handler) {
        return str_printf("%s" PAIR_KEY "/%s", handler->prefix, handler->name);
}

/* NULL: the store has not answered. A key that is missing has the value "". */
static const char *value_of(const StoreReply *reply) {
        if (reply->r < 0)
                return reply->code == STORE_KEY_NOT_FOUND ? "" : NULL;
        return reply->node && reply->node->value ? reply->node->value : "";
}

static void on_swapped(void *userdata, const StoreReply *reply) {
        if (reply->r < 0)
                finish(userdata, PAIR_ANSWER_OPEN, "the store has not taken the record");
        else
                finish(userdata, PAIR_ANSWER_YES, NULL);
}

static const char *find_objection(const PairHandler *handler, const PairRecord *record, const PairDevice *device) {
        if (record->state > PAIR_PAIRED)
                return "the record is missing, or cannot be read";
        if (!str_equals(record->epoch, handler->epoch))
                return "the store was restored";
        if (!str_equals(record->home.machine, handler->machine))
                return "another machine has taken over";
        if (!pair_member_is_intact(&record->home, device))
                return "this machine's disk may lack writes";
        return NULL;
}

static void on_record(void *userdata, const StoreReply *reply) {
        PairHandler *handler = userdata;
        _cleanup_pair_record_ PairRecord record = {0};
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        const char *objection;
        PairDevice device;
        PairRecord next;

        if (!value_of(reply) || pair_record_read(value_of(reply), &record) < 0) {
                finish(handler, PAIR_ANSWER_OPEN, "the store does not answer");
                return;
        }
        handler->look(handler, &device);
        objection = find_objection(handler, &record, &device);
        if (objection) {
                finish(handler, PAIR_ANSWER_NO, objection);
                return;
        }
        if (record.handover == PAIR_HANDOVER_NOW) {
                finish(handler, PAIR_ANSWER_OPEN, "the partner is to take over");
                return;
        }
        next = pair_record_alone(&record, &device);
        if (pair_record_write(&next, &value) < 0 || !buffer_string(&value)) {
                finish(handler, PAIR_ANSWER_OPEN, "it is out of memory");
                return;
        }
        go_on_with(
                handler, record_key(handler),
                (StoreRequest){.verb = STORE_SET, .value = buffer_string(&value), .prev_index = reply->node->modified},
                on_swapped);
}

/* Without its fleet the home serves nobody. It must not win against the partner, which has disconnected to take over. */
static void on_registration(void *userdata, const StoreReply *reply) {
        PairHandler *handler = userdata;

        if (reply->r < 0)
                finish(handler, PAIR_ANSWER_OPEN,
                       value_of(reply) ? "this machine's fleet is not registered" : "the store does not answer");
        else
                go_on_with(handler, record_key(handler), (StoreRequest){.verb = STORE_GET}, on_record);
}

static void on_epoch(void *userdata, const StoreReply *reply) {
        PairHandler *handler = userdata;

        if (!value_of(reply)) {
                finish(handler, PAIR_ANSWER_OPEN, "the store does not answer");
                return;
        }
        TEXT_COPY(handler->epoch, value_of(reply));
        go_on_with(handler, str_printf("%smachines/%s/object", handler->prefix, handler->machine),
                   (StoreRequest){.verb = STORE_GET}, on_registration);
}

PairHandlerStep pair_handler_next(PairHandler *handler, Usec elapsed) {
        const PairAnswer answer = handler->answer;
        PairDevice device;
        bool is_primary;

        handler->look(handler, &device);
        is_primary = device.drbd.role == PAIR_ROLE_PRIMARY;
        if (device.is_aborting || drbd_state_is_connected(&device.drbd) || (is_primary && !device.drbd.is_frozen)) {
                handler->why = "nothing waits for its answer any more";
                return PAIR_HANDLER_REFUSES;
        }
        /* The kernel begins a new generation on the disk without checking that it still has one. */
        if (answer == PAIR_ANSWER_YES && device.drbd.disk == PAIR_DISK_UP_TO_DATE)
                return PAIR_HANDLER_AGREES;
        if (answer == PAIR_ANSWER_YES)
                handler->why = "this machine's disk has failed";
        if (answer >= PAIR_ANSWER_YES || elapsed >= (is_primary ? PAIR_FROZEN_MAX : PROMOTION_TIME))
                return is_primary ? PAIR_HANDLER_ABORTS : PAIR_HANDLER_REFUSES;
        handler->answer = PAIR_ANSWER_NONE;
        if (answer == PAIR_ANSWER_OPEN || send_request(handler, str_printf("%s" FLEET_REWOUND_KEY, handler->prefix),
                                                       (StoreRequest){.verb = STORE_GET}, on_epoch) < 0)
                return PAIR_HANDLER_PAUSES;
        return PAIR_HANDLER_ASKS;
}

void pair_handler_deinit(PairHandler *handler) {
        handler->call = store_call_cancel(handler->call);
}
