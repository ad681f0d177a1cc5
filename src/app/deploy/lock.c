/*
 * Lets one command at a time change an application. The lock is a key that runs out after 30 s. A child process renews
 * it, because the command itself blocks while it asks the user or reads files. That process also releases the lock as
 * soon as the command has ended, in whichever way.
 */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "app/deploy/app.h"
#include "app/deploy/keys.h"
#include "base/deploy-keys.h"
#include "base/json.h"
#include "base/random.h"

#define LOCKS "/faering/v1/application-locks/"
#define WRITERS_LOCK "@writers" /* no application can have this name */

enum { RENEW_MSEC = 5000, LOOK_MSEC = 250, ANSWER_SEC = 5, QUIET_LOOKS = 8 };

char *app_user(const App *app) {
        char host[HOST_NAME_MAX + 1] = "";
        const struct passwd *user;

        if (app->key)
                return str_printf(DEPLOY_KEY_BY "%s", app->key->name);
        user = getpwuid(getuid());
        (void)gethostname(host, sizeof(host) - 1);
        return str_printf("%s@%s", getenv("SUDO_USER") ?: user ? user->pw_name : "?", host);
}

/* The request works only while the lock has this command's value. */
static char *own_target(const AppLock *lock) {
        _cleanup_buffer_ Buffer target = BUFFER_INIT;

        (void)buffer_printf(&target, LOCKS "%s?value=", lock->name);
        (void)url_encode(&target, URL_SEGMENT, slice_from(lock->holder));
        return buffer_steal_string(&target, NULL);
}

static void renew(const App *app, const AppLock *lock, int pipe) {
        static const int ignored[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
        HttpCallSpec spec = {.url = &app->fleet->endpoint,
                             .target = own_target(lock),
                             .body = slice_from(lock->holder),
                             .head_timeout = ANSWER_SEC * USEC_PER_SEC};
        HttpClient *http;
        uv_loop_t loop;
        bool ends = false;

        for (size_t i = 0; i < ARRAY_SIZE(ignored); i++)
                (void)signal(ignored[i], SIG_IGN);
        for (int fd = 0; fd <= STDERR_FILENO; fd++) /* whoever reads the command's output must see its end */
                (void)dup2(open("/dev/null", O_RDWR | O_CLOEXEC), fd);
        http = spec.target && uv_loop_init(&loop) == 0 ? http_client_new(&loop, http_client_config(app->fleet->http))
                                                       : NULL;
        while (http && !ends) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                Error error;

                ends = poll(&(struct pollfd){.fd = pipe, .events = POLLIN}, 1, RENEW_MSEC) > 0;
                spec.method = ends ? "DELETE" : "PUT";
                ends |= json_call(&loop, http, &spec, &answer, &error) == 0 && answer.status == 409;
        }
        _exit(0);
}

static int start_renewer(const App *app, AppLock *lock) {
        int ends[2];

        if (pipe2(ends, O_CLOEXEC) < 0)
                return -errno;
        lock->renewer = fork();
        if (lock->renewer == 0) {
                (void)close(ends[1]);
                renew(app, lock, ends[0]);
        }
        (void)close(ends[0]);
        lock->pipe = ends[1];
        return lock->renewer < 0 ? -errno : 0;
}

static int tell_holder(App *app, const char *name) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        int code = app_request(app, "GET", NULL, &answer, LOCKS "%s", name);
        const char *holder = json_text(json_array_get(json_object_get(answer.json, "records"), 0), "value");

        if (code == 0 && *holder)
                ui_complain(app->ui,
                            "%.*s is changing %s; waiting until that ends. If that command has died, this takes 30 "
                            "s at most",
                            (int)strcspn(holder, " "), holder,
                            str_equals(name, app->name) ? name : "another application");
        return code;
}

int app_check_key(App *app) {
        _cleanup_deploy_key_ DeployKey now = {0};
        Error error = {.text = "out of memory"};

        if (!app->key)
                return 0;
        if (deploy_key_load(app->fleet, app->key->id, &now, &error) < 0)
                return ui_fail(app->ui, "%s. Nothing was changed", error.text);
        if (now.is_read_only || !str_equals(now.application, app->name))
                return ui_fail(app->ui, "the key may no longer change %s. Nothing was changed", app->name);
        return 0;
}

/* It says whom it waits for after `quiet_looks`. */
static int take(App *app, const char *name, unsigned quiet_looks, AppLock *lock) {
        _cleanup_free_ char *user = app_user(app), *target = str_printf(LOCKS "%s?index=0", name), *holder = NULL;
        uint64_t token;
        int r;

        random_secret(&token, sizeof(token));
        holder = user && target ? str_printf("%s %016" PRIx64, user, token) : NULL;
        if (!holder)
                return app_out_of_memory(app);
        for (unsigned looks = 0;; looks++) {
                _cleanup_json_answer_ JsonAnswer answer = {0};
                int code = app_send(
                        app, &(FleetRequest){.method = "PUT", .target = target, .body = holder, .takes_refusals = true},
                        &answer);

                if (code != 0)
                        return code;
                if (answer.status == 200)
                        break;
                if (answer.status == 404)
                        return ui_fail(app->ui,
                                       "this machine's faering-fleet knows no applications; it needs a later release");
                if (answer.status != 409)
                        return app_fail_refused(app, &answer);
                if (looks == quiet_looks && tell_holder(app, name) != 0)
                        return UI_FAILED;
                (void)poll(NULL, 0, LOOK_MSEC);
        }
        *lock = (AppLock){.name = name, .holder = take_ptr(holder), .pipe = -1};
        r = start_renewer(app, lock);
        if (r < 0)
                return ui_fail(app->ui, "cannot start the process that renews the lock: %s", strerror(-r));
        return 0;
}

static void release(AppLock *lock) {
        if (!lock->holder)
                return;
        if (lock->pipe >= 0)
                (void)close(lock->pipe);
        if (lock->renewer > 0)
                (void)waitpid(lock->renewer, NULL, 0);
        free(lock->holder);
        *lock = (AppLock){0};
}

int app_lock(App *app) {
        const int code = take(app, app->name, 0, &app->lock);

        return code != 0 ? code : app_check_key(app);
}

/* The renewer of the later lock has inherited the pipe of the earlier one, so it must end first. */
void app_unlock(App *app) {
        release(&app->writers_lock);
        release(&app->lock);
}

int app_lock_writers(App *app) {
        assert(app->lock.holder && !app->writers_lock.holder);
        return take(app, WRITERS_LOCK, QUIET_LOOKS, &app->writers_lock);
}

void app_unlock_writers(App *app) {
        release(&app->writers_lock);
}

int app_check_lock(App *app) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        _cleanup_free_ char *target = NULL;
        const Usec now = clock_with_sleep();
        int code;

        assert(app->lock.holder);
        if (app->lock.checked > 0 && now - app->lock.checked < RENEW_MSEC * USEC_PER_MSEC)
                return 0;
        target = own_target(&app->lock);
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
