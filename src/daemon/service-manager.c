#include "daemon/service-manager.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/str.h"
#include "daemon/activation.h"

#define BEGINS_EVERY USEC_PER_SEC
#define BEGINS_MORE (60 * USEC_PER_SEC) /* of a slow disk, for one read and what is made of it */

/* One datagram to NOTIFY_SOCKET, with a descriptor where `passed` is one. systemd promises that this protocol stays as it is; libsystemd, which has it
 * too, costs a daemon a megabyte of memory. Nobody waits for an answer, so a failure changes nothing here. */
static void send_text(const char *text, int passed) {
        const char *path = getenv("NOTIFY_SOCKET");
        struct sockaddr_un address = {.sun_family = AF_UNIX};
        size_t length = path ? strlen(path) : 0;
        char room[CMSG_SPACE(sizeof(int))] = {0};
        struct iovec part = {(void *)(uintptr_t)text, strlen(text)};
        struct msghdr message = {.msg_name = &address, .msg_iov = &part, .msg_iovlen = 1};
        struct cmsghdr *header;
        int fd;

        if (length < 2 || length >= sizeof(address.sun_path) || (path[0] != '/' && path[0] != '@'))
                return;
        memcpy(address.sun_path, path, length);
        if (path[0] == '@')
                address.sun_path[0] = '\0'; /* a name without a file */
        message.msg_namelen = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + length);
        if (passed >= 0) {
                message.msg_control = room;
                message.msg_controllen = sizeof(room);
                header = CMSG_FIRSTHDR(&message);
                header->cmsg_level = SOL_SOCKET;
                header->cmsg_type = SCM_RIGHTS;
                header->cmsg_len = CMSG_LEN(sizeof(int));
                memcpy(CMSG_DATA(header), &passed, sizeof(int));
        }
        fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (fd < 0)
                return;
        (void)sendmsg(fd, &message, MSG_NOSIGNAL);
        (void)close(fd);
}

static void notify(const char *format, ...) _printf_(1, 2);

static void notify(const char *format, ...) {
        char text[SERVICE_MANAGER_TEXT_MAX];
        va_list args;

        va_start(args, format);
        (void)vsnprintf(text, sizeof(text), format, args);
        va_end(args);
        send_text(text, -1);
}

/* WATCHDOG_PID names the process that is watched; without it whoever has the variables is. */
static Usec watchdog_interval(void) {
        const char *text = getenv("WATCHDOG_USEC"), *pid = getenv("WATCHDOG_PID");
        uint64_t usec, watched;

        if (!text || str_parse_u64(slice_from(text), UINT64_MAX - 1, &usec) < 0)
                return 0;
        if (pid && (str_parse_u64(slice_from(pid), INT32_MAX, &watched) < 0 || (pid_t)watched != getpid()))
                return 0;
        return usec;
}

void service_manager_init(ServiceManager *manager) {
        *manager = (ServiceManager){.watchdog = watchdog_interval()};
}

void service_manager_ready(ServiceManager *manager) {
        if (manager->ready)
                return;
        manager->ready = true;
        notify("READY=1");
}

void service_manager_status(ServiceManager *manager, const char *format, ...) {
        char status[sizeof(manager->status)];
        va_list args;

        va_start(args, format);
        (void)vsnprintf(status, sizeof(status), format, args);
        va_end(args);
        if (strcmp(status, manager->status) == 0)
                return;
        memcpy(manager->status, status, sizeof(status));
        notify("STATUS=%s", status);
}

/* Not for each of a thousand reads; the first time at once, as nobody knows how long the next one takes. */
void service_manager_begins(ServiceManager *manager, Usec now) {
        if (manager->spoken > 0 && now - manager->spoken < BEGINS_EVERY)
                return;
        manager->spoken = now;
        notify("EXTEND_TIMEOUT_USEC=%" PRIu64, (uint64_t)BEGINS_MORE);
}

/* Twice as often as must be, as sd_watchdog_enabled(3) has it. */
void service_manager_alive(ServiceManager *manager, Usec now) {
        if (manager->watchdog == 0 || now - manager->spoken < manager->watchdog / 2)
                return;
        manager->spoken = now;
        notify("WATCHDOG=1");
}

void service_manager_stopping(void) {
        notify("STOPPING=1");
}

/* It is not to be dropped when its other end is closed. */
void service_manager_store(const char *name, int fd) {
        char text[SERVICE_MANAGER_TEXT_MAX];

        (void)snprintf(text, sizeof(text), "FDSTORE=1\nFDNAME=%s\nFDPOLL=0", name);
        send_text(text, fd);
}

void service_manager_drop(const char *name) {
        notify("FDSTOREREMOVE=1\nFDNAME=%s", name);
}

/* The one before stays in the store after it was given back, and takes the place. */
void service_manager_keep(int fd) {
        service_manager_drop(ACTIVATION_KEPT);
        service_manager_store(ACTIVATION_KEPT, fd);
        (void)close(fd);
}
