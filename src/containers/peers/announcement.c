/* Writes the key, and renews it by refreshes, of which nobody who watches hears. */
#include "containers/peers/announcement.h"

#include <errno.h>

#include "base/app-labels.h"

enum { TTL_SEC = 3 * APPLICATION_ANNOUNCE_SEC, RETRY_MSEC = 2000 };

static void tell(Announcement *announcement);

static void on_timer(uv_timer_t *timer) {
        tell(timer->data);
}

/* A key that has run out meanwhile is written anew at once. */
static void on_told(void *userdata, const StoreReply *reply) {
        Announcement *announcement = userdata;
        const bool is_missing = reply->code == STORE_KEY_NOT_FOUND;

        announcement->call = NULL;
        if (announcement->is_stale || (announcement->is_told && is_missing)) {
                announcement->is_told = false;
                tell(announcement);
                return;
        }
        if (!announcement->value && (reply->r >= 0 || is_missing))
                return;
        announcement->is_told |= reply->r >= 0;
        (void)uv_timer_start(&announcement->timer, on_timer,
                             reply->r >= 0 ? APPLICATION_ANNOUNCE_SEC * 1000 : RETRY_MSEC, 0);
}

static void tell(Announcement *announcement) {
        const bool renews = announcement->is_told;
        const StoreRequest request = {
                .verb = announcement->value ? STORE_SET : STORE_DELETE,
                .key = announcement->key,
                .value = renews ? NULL : announcement->value,
                .exist = renews ? STORE_EXIST_MUST : STORE_EXIST_ANY,
                .refresh = renews,
                .has_ttl = announcement->value,
                .ttl = TTL_SEC,
        };

        announcement->is_stale = false;
        (void)uv_timer_stop(&announcement->timer);
        if (storeclient_send(announcement->client, &request, on_told, announcement, &announcement->call) < 0)
                (void)uv_timer_start(&announcement->timer, on_timer, RETRY_MSEC, 0);
}

void announcement_init(Announcement *announcement, uv_loop_t *loop, StoreClient *client, char *key) {
        *announcement = (Announcement){.client = client, .key = key};
        (void)uv_timer_init(loop, &announcement->timer);
        announcement->timer.data = announcement;
        uv_unref((uv_handle_t *)&announcement->timer);
}

int announcement_set(Announcement *announcement, const char *value) {
        char *copy;

        if (str_equals(value ? value : "", announcement->value ? announcement->value : ""))
                return 0;
        copy = value ? strdup(value) : NULL;
        if (!announcement->key || (value && !copy)) {
                free(copy);
                return -ENOMEM;
        }
        free(announcement->value);
        announcement->value = copy;
        announcement->is_told = false;
        announcement->is_stale = true;
        if (!announcement->call)
                tell(announcement);
        return 0;
}

void announcement_close(Announcement *announcement, uv_close_cb closed, void *userdata) {
        announcement->call = store_call_cancel(announcement->call);
        free(take_ptr(announcement->key));
        free(take_ptr(announcement->value));
        announcement->timer.data = userdata;
        uv_close((uv_handle_t *)&announcement->timer, closed);
}
