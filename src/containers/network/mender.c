/*
 * Listens to rtnetlink and to nftables. Our own changes come here, too. For links and routes that is harmless, because
 * the look then finds nothing to do. Rules cannot be compared cheaply, so there the sender of a change counts.
 */
#include "containers/network/mender.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "containers/network/rules.h"

enum { THOROUGH_MSEC = 60000, EVENTS_SIZE = 65536, PROCESS_NAME_SIZE = 16 };
enum { SOCKET_ROUTES, SOCKET_RULES, N_SOCKETS };

#define GROUP(number) (1U << ((number) - 1))

struct Mender {
        MenderSettings settings;
        int fds[N_SOCKETS];
        uv_poll_t polls[N_SOCKETS];
        uv_timer_t soon, regular;
        size_t n_handles;
        char own_name[PROCESS_NAME_SIZE];
        bool batch_is_ours;      /* the transaction that is being read concerns one of our tables */
        bool rules_were_touched; /* since the last look */
        MendingHistory history;
        StringList faults; /* of the last thorough look, and those that were found since */
};

static void look(Mender *mender, bool is_thorough) {
        _cleanup_(mending_deinit)
                Mending mending = {.is_thorough = is_thorough, .rules_were_touched = mender->rules_were_touched};

        mender->settings.look(mender->settings.userdata, &mending);
        mender->rules_were_touched = mending.rules_were_touched;
        for (size_t i = 0; i < mending.restored.length; i++) {
                _cleanup_free_ char *text = str_printf("%s; it is restored", mending.restored.items[i]);

                mender->settings.note(text ?: mending.restored.items[i]);
        }
        mending_history_add(&mender->history, &mending, clock_monotonic());
        for (size_t i = 0; i < mending.faults.length; i++)
                if (!string_list_contains(&mender->faults, mending.faults.items[i])) {
                        mender->settings.note(mending.faults.items[i]);
                        (void)string_list_add(&mender->faults, mending.faults.items[i]);
                }
        if (is_thorough)
                string_list_swap(&mender->faults, &mending.faults);
}

static void on_timer(uv_timer_t *timer) {
        Mender *mender = timer->data;

        look(mender, timer == &mender->regular);
}

/* Each change of a transaction names its table in attribute 1. The last message names the program that has made it. */
static int on_rules_message(const struct nlmsghdr *header, void *userdata) {
        const bool is_last = NFNL_MSG_TYPE(header->nlmsg_type) == NFT_MSG_NEWGEN;
        const struct nlattr *attribute;
        Mender *mender = userdata;

        mnl_attr_for_each(attribute, header, sizeof(struct nfgenmsg)) {
                const char *text;

                if (mnl_attr_get_type(attribute) != (is_last ? (int)NFTA_GEN_PROC_NAME : (int)NFTA_TABLE_NAME) ||
                    mnl_attr_validate(attribute, MNL_TYPE_NUL_STRING) < 0)
                        continue;
                text = mnl_attr_get_str(attribute);
                if (is_last)
                        mender->rules_were_touched |= mender->batch_is_ours && !str_equals(text, mender->own_name);
                else
                        mender->batch_is_ours |=
                                str_equals(text, RULES_TABLE) || str_starts_with(text, RULES_TABLE "-");
        }
        mender->batch_is_ours &= !is_last;
        return MNL_CB_OK;
}

static void on_event(uv_poll_t *poll, int status, _unused_ int events) {
        static _Alignas(struct nlmsghdr) char bytes[EVENTS_SIZE];
        Mender *mender = poll->data;
        const bool is_rules = poll == &mender->polls[SOCKET_RULES];
        ssize_t n;

        if (status < 0) /* a large change has overrun the socket, and libuv has stopped watching it */
                (void)uv_poll_start(poll, UV_READABLE, on_event);
        while ((n = recv(mender->fds[poll - mender->polls], bytes, sizeof(bytes), MSG_DONTWAIT)) > 0 ||
               errno == ENOBUFS)
                if (is_rules && n > 0)
                        (void)mnl_cb_run(bytes, (size_t)n, 0, 0, on_rules_message, mender);
        mender->batch_is_ours = false; /* the end of a transaction may have been dropped */
        if ((!is_rules || mender->rules_were_touched) && !uv_is_active((uv_handle_t *)&mender->soon))
                (void)uv_timer_start(&mender->soon, on_timer,
                                     mending_history_pause_msec(&mender->history, clock_monotonic()), 0);
}

static int listen_to(Mender *mender, size_t which, int protocol, unsigned groups) {
        const struct sockaddr_nl address = {.nl_family = AF_NETLINK, .nl_groups = groups};
        int r;

        mender->fds[which] = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
        if (mender->fds[which] < 0 || bind(mender->fds[which], (const struct sockaddr *)&address, sizeof(address)) < 0)
                return -errno;
        r = uv_poll_init(mender->settings.loop, &mender->polls[which], mender->fds[which]);
        if (r < 0)
                return r;
        mender->polls[which].data = mender;
        mender->n_handles++;
        return uv_poll_start(&mender->polls[which], UV_READABLE, on_event);
}

int mender_new(const MenderSettings *settings, Mender **ret, Error *error) {
        Mender *mender = malloc(sizeof(*mender));
        int r;

        if (!mender)
                return error_set_errno(error, -ENOMEM, "cannot watch the containers' networks");
        *mender = (Mender){.settings = *settings, .fds = {-1, -1}, .n_handles = 2};
        (void)prctl(PR_GET_NAME, mender->own_name);
        (void)uv_timer_init(settings->loop, &mender->soon);
        (void)uv_timer_init(settings->loop, &mender->regular);
        mender->soon.data = mender->regular.data = mender;
        r = listen_to(mender, SOCKET_ROUTES, NETLINK_ROUTE,
                      GROUP(RTNLGRP_LINK) | GROUP(RTNLGRP_IPV4_IFADDR) | GROUP(RTNLGRP_IPV4_ROUTE) |
                              GROUP(RTNLGRP_IPV4_RULE) | GROUP(RTNLGRP_IPV4_NETCONF) | GROUP(RTNLGRP_IPV6_IFADDR));
        if (r >= 0)
                r = listen_to(mender, SOCKET_RULES, NETLINK_NETFILTER, GROUP(NFNLGRP_NFTABLES));
        if (r < 0) {
                mender_free(mender);
                return error_set_errno(error, r, "cannot watch the containers' networks");
        }
        (void)uv_timer_start(&mender->regular, on_timer, MENDING_SETTLE_MSEC, THOROUGH_MSEC);
        *ret = mender;
        return 0;
}

static void on_closed(uv_handle_t *handle) {
        Mender *mender = handle->data;

        if (--mender->n_handles > 0)
                return;
        for (size_t i = 0; i < N_SOCKETS; i++)
                if (mender->fds[i] >= 0)
                        (void)close(mender->fds[i]);
        mending_history_deinit(&mender->history);
        string_list_deinit(&mender->faults);
        free(mender);
}

Mender *mender_free(Mender *mender) {
        if (!mender)
                return NULL;
        for (size_t i = 0; i < N_SOCKETS; i++)
                if (mender->polls[i].data)
                        uv_close((uv_handle_t *)&mender->polls[i], on_closed);
        uv_close((uv_handle_t *)&mender->soon, on_closed);
        uv_close((uv_handle_t *)&mender->regular, on_closed);
        return NULL;
}

const StringList *mender_check(Mender *mender) {
        look(mender, true);
        return &mender->faults;
}
