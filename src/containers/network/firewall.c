/* Reads the tables of others, carries out the plans for them, and watches for changes. */
#include "containers/network/firewall.h"

#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <sys/socket.h>
#include <unistd.h>

#include "containers/network/nft.h"
#include "containers/network/rules.h"
#include "os/run-program.h"

#define FIREWALLD "inet firewalld"

enum { SETTLE_MSEC = 200, EVENTS_SIZE = 65536 };

struct Firewall {
        StringList bridges; /* of the last update */
        int fd;
        uv_poll_t poll;
        uv_timer_t timer;
        size_t open; /* handles */
        void (*changed)(void *userdata);
        void *userdata;
};

/* While it reloads or panics, firewalld has further tables that are meant to drop everything. */
static bool is_left_alone(const char *table) {
        return str_equals(table, "ip " RULES_TABLE) || str_starts_with(table, "ip " RULES_TABLE "-") ||
               str_starts_with(table, "ip6 " RULES_TABLE "-") || str_starts_with(table, FIREWALLD "_");
}

/* ---- firewalld ---- */

static int ask_firewalld(const char *option, const StringList *bridges, Error *error) {
        _cleanup_string_list_ StringList argv = {0};

        if (bridges->length == 0)
                return 0;
        if (string_list_add(&argv, "firewall-cmd") < 0 || string_list_add(&argv, "--zone=trusted") < 0)
                return -ENOMEM;
        for (size_t i = 0; i < bridges->length; i++) {
                const char *name = bridges->items[i];

                /* its wildcard is a plus */
                if (string_list_take(&argv, str_printf("%s=%.*s%s", option, (int)strcspn(name, "*"), name,
                                                       strchr(name, '*') ? "+" : "")) < 0)
                        return -ENOMEM;
        }
        return run_program((const char *const *)argv.items, (Slice){NULL, 0}, error);
}

/* firewalld has a zone for what is to pass, and since version 2.2 lets nobody else write to its table. A bridge that
 * its rules name has a zone already, which may be the administrator's choice. */
static int update_zone(const json_t *table, const StringList *before, const StringList *now, Error *error) {
        _cleanup_string_list_ StringList gone = {0}, new = {0};

        for (size_t i = 0; i < before->length; i++)
                if (!string_list_contains(now, before->items[i]) && string_list_add(&gone, before->items[i]) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < now->length; i++)
                if (!firewall_plan_is_named(table, now->items[i]) && string_list_add(&new, now->items[i]) < 0)
                        return -ENOMEM;
        (void)ask_firewalld("--remove-interface", &gone, NULL); /* they may be in another zone */
        return ask_firewalld("--change-interface", &new, error);
}

/* ---- updates ---- */

static int update_table(const json_t *table, const FirewallOpening *openings, size_t n_openings, Error *error) {
        _cleanup_buffer_ Buffer commands = BUFFER_INIT;
        const int planned = firewall_plan(table, openings, n_openings, &commands, error);
        int r;

        if (planned < 0 || !buffer_string(&commands))
                return -ENOMEM;
        r = buffer_length(&commands) > 0 ? nft_apply(buffer_string(&commands), error) : 0;
        return r < 0 || planned != FIREWALL_PLAN_BLOCKED ? r : -EPERM;
}

/* `name`: as "ip filter". */
static int open_table(const char *name, const StringList *before, const StringList *now,
                      const FirewallOpening *openings, Error *error) {
        _cleanup_free_ char *command = str_printf("list table %s", name);
        json_auto_t *table = command ? nft_list(command) : NULL; /* NULL: it has just gone */
        Error trouble = ERROR_NONE, zone_trouble = ERROR_NONE;
        const bool has_zone =
                table && str_equals(name, FIREWALLD) && update_zone(table, before, now, &zone_trouble) >= 0;
        int r = update_table(table, openings, has_zone ? 0 : now->length, &trouble);

        return r >= 0 ? 0
                      : error_set(error, r, "cannot let containers through the table %s: %s", name,
                                  zone_trouble.text[0] ? zone_trouble.text : trouble.text);
}

static bool is_guarded(const FirewallOpening *opening, const StringList *tables) {
        _cleanup_free_ char *name = str_printf("ip %s", opening->table);

        return name && string_list_contains(tables, name);
}

int firewall_update(Firewall *firewall, const FirewallOpening *openings, size_t n_openings, Error *error) {
        _cleanup_string_list_ StringList tables = {0}, bridges = {0};
        _cleanup_free_ FirewallOpening *guarded = calloc(n_openings + 1, sizeof(*guarded));
        int result = guarded ? nft_list_filtering_tables(&tables) : -ENOMEM;

        if (result == -EINTR)
                return 0; /* `changed` follows */
        if (result < 0)
                return error_set_errno(error, result, "cannot list the firewall's tables");
        /* Somebody has just flushed the ruleset. Our tables guard the openings, so they come first: `changed` follows. */
        if (n_openings > 0 && !string_list_contains(&tables, "ip " RULES_TABLE))
                return 0;
        /* A flush during a repair can leave only some of them. */
        for (size_t i = 0; i < n_openings; i++) {
                if (!is_guarded(&openings[i], &tables))
                        continue;
                guarded[bridges.length] = openings[i];
                if (string_list_add(&bridges, openings[i].bridge) < 0)
                        return -ENOMEM;
        }
        for (size_t i = 0; i < tables.length; i++)
                if (!is_left_alone(tables.items[i]))
                        result = open_table(tables.items[i], &firewall->bridges, &bridges, guarded, error) ?: result;
        string_list_swap(&firewall->bridges, &bridges);
        return result;
}

/* ---- changes ---- */

static void on_settled(uv_timer_t *timer) {
        Firewall *firewall = timer->data;

        firewall->changed(firewall->userdata);
}

/* What has changed does not matter, nor does it that some of it was dropped. */
static void on_event(uv_poll_t *poll, int status, int events) {
        Firewall *firewall = poll->data;
        static char bytes[EVENTS_SIZE];

        (void)events;
        if (status < 0) /* a large change has overrun the socket, and libuv has stopped watching it */
                (void)uv_poll_start(poll, UV_READABLE, on_event);
        while (recv(firewall->fd, bytes, sizeof(bytes), MSG_DONTWAIT) > 0 || errno == ENOBUFS)
                ;
        if (!uv_is_active((uv_handle_t *)&firewall->timer))
                (void)uv_timer_start(&firewall->timer, on_settled, SETTLE_MSEC, 0);
}

int firewall_new(uv_loop_t *loop, void (*changed)(void *userdata), void *userdata, Firewall **ret, Error *error) {
        const struct sockaddr_nl address = {.nl_family = AF_NETLINK, .nl_groups = 1U << (NFNLGRP_NFTABLES - 1)};
        Firewall *firewall = calloc(1, sizeof(*firewall));
        int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_NETFILTER);

        if (!firewall || fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0 ||
            uv_poll_init(loop, &firewall->poll, fd) < 0) {
                int r = firewall ? -errno : -ENOMEM;

                if (fd >= 0)
                        (void)close(fd);
                free(firewall);
                return error_set_errno(error, r, "cannot watch for changes to the firewall's rules");
        }
        firewall->fd = fd;
        firewall->open = 2;
        firewall->changed = changed;
        firewall->userdata = userdata;
        (void)uv_timer_init(loop, &firewall->timer);
        firewall->poll.data = firewall->timer.data = firewall;
        (void)uv_poll_start(&firewall->poll, UV_READABLE, on_event);
        *ret = firewall;
        return 0;
}

static void on_closed(uv_handle_t *handle) {
        Firewall *firewall = handle->data;

        if (--firewall->open > 0)
                return;
        (void)close(firewall->fd);
        string_list_deinit(&firewall->bridges);
        free(firewall);
}

Firewall *firewall_free(Firewall *firewall) {
        if (!firewall)
                return NULL;
        uv_close((uv_handle_t *)&firewall->poll, on_closed);
        uv_close((uv_handle_t *)&firewall->timer, on_closed);
        return NULL;
}
