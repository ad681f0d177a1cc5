/* Takes turns between a reading and a watch for one event. Changes come in bursts, so it waits a moment after one. */
#include "containers/peers/follower.h"

#define GATHER (USEC_PER_SEC / 2)
#define RETRY_MAX (16 * USEC_PER_SEC)
#define REREAD (600 * USEC_PER_SEC) /* a watch can hang without an error */

static void on_timer(uv_timer_t *timer);
static void watch(Follower *follower, uint64_t index);

void follower_read_again(Follower *follower, Usec delay) {
        const uint64_t msec = delay / USEC_PER_MSEC;

        if (!uv_is_active((uv_handle_t *)&follower->timer) || msec < uv_timer_get_due_in(&follower->timer))
                (void)uv_timer_start(&follower->timer, on_timer, msec, 0);
}

static void fail(Follower *follower) {
        follower->is_current = false;
        follower->pause = min_of(max_of(2 * follower->pause, GATHER), RETRY_MAX);
        follower_read_again(follower, follower->pause);
}

static void on_changed(void *userdata, const StoreReply *reply) {
        Follower *follower = userdata;

        follower->call = NULL;
        if (reply->r < 0 || !reply->node) {
                fail(follower);
                return;
        }
        follower->pause = 0;
        if (follower->spec->matters && !follower->spec->matters(follower->userdata, reply->node))
                watch(follower, reply->node->modified);
        else
                follower_read_again(follower, GATHER);
}

static void watch(Follower *follower, uint64_t index) {
        const StoreRequest request = {
                .verb = STORE_WATCH, .key = follower->spec->watched, .recursive = true, .wait_index = index + 1};

        if (storeclient_send(follower->client, &request, on_changed, follower, &follower->call) < 0)
                fail(follower);
}

static void on_read(void *userdata, const StoreReply *reply) {
        Follower *follower = userdata;

        follower->call = NULL;
        if (reply->r < 0 && reply->code != STORE_KEY_NOT_FOUND) {
                fail(follower);
                return;
        }
        follower->is_current = true;
        follower_read_again(follower, REREAD);
        watch(follower, reply->index);
        follower->spec->read(follower->userdata, reply->r < 0 ? NULL : reply->node);
}

static void on_timer(uv_timer_t *timer) {
        Follower *follower = timer->data;
        const StoreRequest request = {.verb = STORE_GET, .key = follower->spec->key, .recursive = true, .quorum = true};

        follower->call = store_call_cancel(follower->call);
        if (storeclient_send(follower->client, &request, on_read, follower, &follower->call) < 0)
                fail(follower);
}

void follower_init(Follower *follower, uv_loop_t *loop, StoreClient *client, const FollowerSpec *spec, void *userdata) {
        *follower = (Follower){.spec = spec, .userdata = userdata, .client = client};
        (void)uv_timer_init(loop, &follower->timer);
        follower->timer.data = follower;
        uv_unref((uv_handle_t *)&follower->timer);
        follower_read_again(follower, 0);
}

void follower_close(Follower *follower, uv_close_cb closed, void *userdata) {
        follower->call = store_call_cancel(follower->call);
        follower->timer.data = userdata;
        uv_close((uv_handle_t *)&follower->timer, closed);
}
