/*
 * Waits until journald has stored all that was written to it. On a busy machine a unit's last words reach the journal
 * seconds after systemd has reported its end. The request is the Varlink call behind "journalctl --sync". One is under
 * way at a time, and it serves all logs that were opened before it began.
 */
#include <assert.h>
#include <sys/socket.h>

#include "os/unix-socket.h"
#include "units/supervisor/systemd/internal.h"

#define JOURNALD_SOCKET "/run/systemd/journal/io.systemd.journal"

enum {
        ANSWER_MSEC = 8000, /* the commands wait 10 s for a log */
        BLIND_MSEC = 250,   /* if journald cannot be asked, as by a user other than root */
};

static void hang_up(JournalSync *sync) {
        if (!sync->poll)
                return;
        uv_close((uv_handle_t *)take_ptr(sync->poll), systemd_handle_free);
        (void)close(take_fd(sync->fd));
}

static void finish(Systemd *s, bool timed_out) {
        JournalSync *sync = &s->sync;

        assert(sync->ended + 1 == sync->begun);
        hang_up(sync);
        (void)uv_timer_stop(&sync->timer);
        sync->ended = sync->begun;
        sync->timed_out = timed_out;
        systemd_wake(s);
}

/* The answer has no content. */
static void on_answer(uv_poll_t *poll, int status, int events) {
        char answer[256];
        Systemd *s = poll->data;

        (void)status;
        (void)events;
        (void)recv(s->sync.fd, answer, sizeof(answer), 0); /* unread bytes would reset the connection */
        finish(s, false);
}

static void on_timer(uv_timer_t *timer) {
        Systemd *s = timer->data;

        finish(s, s->sync.poll != NULL);
}

static bool ask(Systemd *s) {
        static const char call[] = "{\"method\":\"io.systemd.Journal.Synchronize\"}"; /* the NUL ends a message */
        _cleanup_close_ int fd = unix_socket_connect(JOURNALD_SOCKET);
        _cleanup_free_ uv_poll_t *poll = calloc(1, sizeof(*poll));

        if (fd < 0 || !poll)
                return false;
        if (send(fd, call, sizeof(call), MSG_NOSIGNAL) != (ssize_t)sizeof(call) || uv_poll_init(s->loop, poll, fd) < 0)
                return false;
        poll->data = s;
        s->sync.poll = take_ptr(poll);
        s->sync.fd = take_fd(fd);
        (void)uv_poll_start(s->sync.poll, UV_READABLE, on_answer); /* if it fails, the timer ends the wait */
        return true;
}

void systemd_sync_init(Systemd *s) {
        s->sync = (JournalSync){.fd = -1};
        (void)uv_timer_init(s->loop, &s->sync.timer);
        s->sync.timer.data = s;
        s->open++;
}

void systemd_sync_close(Systemd *s) {
        hang_up(&s->sync);
        uv_close((uv_handle_t *)&s->sync.timer, systemd_handle_closed);
}

uint64_t systemd_sync_next(const Systemd *s) {
        return s->sync.begun + 1;
}

bool systemd_sync_reach(Systemd *s, uint64_t number) {
        JournalSync *sync = &s->sync;

        assert(number <= systemd_sync_next(s));
        if (number <= sync->ended)
                return true;
        if (sync->begun > sync->ended)
                return false;
        sync->begun++;
        (void)uv_timer_start(&sync->timer, on_timer, ask(s) ? ANSWER_MSEC : BLIND_MSEC, 0);
        return false;
}
