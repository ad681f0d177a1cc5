/* Lets one command at a time change an application, in the order in which they have come. */
#include <assert.h>
#include <inttypes.h>
#include <poll.h>
#include <pwd.h>
#include <unistd.h>

#include "app/deploy/app.h"
#include "app/deploy/keys.h"
#include "base/deploy-keys.h"
#include "base/json.h"
#include "base/random.h"
#include "os/caller.h"

#define WRITERS_LOCK "@writers" /* no application can have this name */

enum { LOOK_MSEC = 250, QUIET_LOOKS = 8 };

char *app_user(const App *app) {
        char host[HOST_NAME_MAX + 1] = "";
        const struct passwd *user;

        if (app->key)
                return str_printf(DEPLOY_KEY_BY "%s", app->key->name);
        if (caller_get())
                return str_printf("%s@%s", caller_get()->user, caller_get()->host);
        user = getpwuid(getuid());
        (void)gethostname(host, sizeof(host) - 1);
        return str_printf("%s@%s", getenv("SUDO_USER") ?: user ? user->pw_name : "?", host);
}

int app_check_key(App *app) {
        _cleanup_deploy_key_ DeployKey now = {0};
        Error error = {.text = "out of memory"};

        if (!app->key)
                return 0;
        if (deploy_key_load(app->fleet, app->key->id, &now, &error) < 0)
                return ui_fail(app->ui, "%s. Nothing was changed", error.text);
        if (now.is_read_only || !deploy_key_opens(&now, app->name))
                return ui_fail(app->ui, "the key may no longer change %s. Nothing was changed", app->name);
        return 0;
}

static void tell_of_holder(const App *app, Slice holder, const char *what) {
        ui_complain(app->ui,
                    "%.*s is changing %s; waiting until that ends. If that command has died, this takes 30 s at most. "
                    "It may wait five minutes for a computer that has vanished",
                    (int)holder.length, holder.data, what);
}

/* A command that waits in the queue. */
typedef struct Waiting {
        char *user;
        QueueWaiter waiter;
        JsonAnswer answer;
        QueueView view; /* of the last look; it borrows from `answer` */
        size_t told;    /* how many commands were before this one when the user last heard of them */
} Waiting;

static int waiting_init(Waiting *waiting, const App *app) {
        char *user = app_user(app);

        *waiting = (Waiting){.user = user, .waiter = {.application = app->name, .user = user}, .told = SIZE_MAX};
        return user ? 0 : app_out_of_memory(app);
}

static void waiting_deinit(Waiting *waiting) {
        json_answer_deinit(&waiting->answer);
        free(waiting->user);
}

static int look_at_queue(const App *app, const Ticket *ticket, Waiting *waiting) {
        Error error = ERROR_NONE;

        json_answer_deinit(&waiting->answer);
        waiting->waiter.place = ticket->place;
        return ui_check(app->ui, ticket_look(app->fleet, &waiting->waiter, &waiting->answer, &waiting->view, &error),
                        &error);
}

/* The user hears again whenever the command has moved up. */
static void tell_of_queue(const App *app, Waiting *waiting) {
        const QueueView *view = &waiting->view;
        const size_t before = view->ahead + (view->holder.length > 0);

        if (before >= waiting->told)
                return;
        if (view->holder.length > 0 && (waiting->told == SIZE_MAX || view->ahead == 0))
                tell_of_holder(app, view->holder, app->name);
        if (view->ahead == 1)
                ui_complain(app->ui, "a command of %.*s has come earlier, and goes first", (int)view->first.length,
                            view->first.data);
        else if (view->ahead > 1)
                ui_complain(app->ui, "%zu commands have come earlier, and go first", view->ahead);
        waiting->told = before;
}

/* `lock` stays zeroed if another command has it. */
static int try_lock(App *app, const char *name, Lease *lock) {
        _cleanup_free_ char *user = app_user(app), *target = str_printf(LEASES "%s?index=0", name), *holder = NULL;
        _cleanup_json_answer_ JsonAnswer answer = {0};
        Error error = ERROR_NONE;
        uint64_t token;

        random_secret(&token, sizeof(token));
        holder = user && target ? str_printf("%s %016" PRIx64, user, token) : NULL;
        if (!holder)
                return app_out_of_memory(app);
        if (app_send(app, &(FleetRequest){.method = "PUT", .target = target, .body = holder, .takes_refusals = true},
                     &answer) != 0)
                return UI_FAILED;
        if (answer.status == 409)
                return 0;
        if (answer.status != 200)
                return app_fail_refused(app, &answer);
        return ui_check(app->ui, lease_keep(app->fleet, name, holder, lock, &error), &error);
}

int app_await_front(App *app) {
        _cleanup_(waiting_deinit) Waiting waiting = {0};

        if (waiting_init(&waiting, app) != 0)
                return UI_FAILED;
        for (;;) {
                if (look_at_queue(app, app->ticket, &waiting) != 0)
                        return UI_FAILED;
                if (waiting.view.ahead == 0 || !waiting.view.has_ticket)
                        return 0;
                tell_of_queue(app, &waiting);
                (void)poll(NULL, 0, LOOK_MSEC);
        }
}

static int wait_in_queue(App *app, Ticket *ticket) {
        _cleanup_(waiting_deinit) Waiting waiting = {0};
        Error error = ERROR_NONE;

        if (waiting_init(&waiting, app) != 0)
                return UI_FAILED;
        for (;;) {
                if (look_at_queue(app, ticket, &waiting) != 0)
                        return UI_FAILED;
                if (queue_is_turn(&waiting.view) && try_lock(app, app->name, &app->lock) != 0)
                        return UI_FAILED;
                if (app->lock.holder)
                        return 0;
                if (!waiting.view.has_ticket && ticket_take(app->fleet, app->name, waiting.user, ticket, &error) < 0)
                        return ui_fail(app->ui, "%s", error.text);
                if (!queue_is_turn(&waiting.view))
                        tell_of_queue(app, &waiting);
                (void)poll(NULL, 0, LOOK_MSEC);
        }
}

int app_lock(App *app) {
        Ticket own = {0}, *ticket = app->ticket ?: &own;
        const int code = wait_in_queue(app, ticket);

        ticket_deinit(ticket);
        return code != 0 ? code : app_check_key(app);
}

void app_unlock(App *app) {
        lease_end(&app->writers_lock);
        lease_end(&app->lock);
}

static int tell_of_writer(App *app) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int code = app_request(app, "GET", NULL, &answer, LEASES WRITERS_LOCK);
        const char *holder = json_text(json_array_get(json_object_get(answer.json, "records"), 0), "value");

        if (code == 0 && *holder)
                tell_of_holder(app, (Slice){holder, strcspn(holder, " ")}, "another application");
        return code;
}

/* It is held for a moment only, so it has no queue. */
int app_lock_writers(App *app) {
        assert(app->lock.holder && !app->writers_lock.holder);
        for (unsigned looks = 0;; looks++) {
                if (try_lock(app, WRITERS_LOCK, &app->writers_lock) != 0)
                        return UI_FAILED;
                if (app->writers_lock.holder)
                        return 0;
                if (looks == QUIET_LOOKS && tell_of_writer(app) != 0)
                        return UI_FAILED;
                (void)poll(NULL, 0, LOOK_MSEC);
        }
}

void app_unlock_writers(App *app) {
        lease_end(&app->writers_lock);
}

int app_check_lock(App *app) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *target = NULL;
        const Usec now = clock_with_sleep();
        int code;

        assert(app->lock.holder);
        if (app->lock.checked > 0 && now - app->lock.checked < LEASE_RENEWAL)
                return 0;
        target = lease_target(&app->lock);
        code = target ? app_send(app,
                                 &(FleetRequest){.method = "PUT",
                                                 .target = target,
                                                 .body = app->lock.holder,
                                                 .takes_refusals = true},
                                 &answer)
                      : app_out_of_memory(app);
        if (code == 0 && answer.status == 200)
                app->lock.checked = now;
        else if (code == 0 && answer.status == 409)
                ui_complain(app->ui,
                            "the lock of %s ran out while this command was asleep or cut off. Run it again to continue",
                            app->name);
        else if (code == 0)
                (void)app_fail_refused(app, &answer);
        return code == 0 && answer.status == 200 ? 0 : UI_FAILED;
}
