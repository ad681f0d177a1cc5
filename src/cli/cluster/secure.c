/* secure: lists the clients without a certificate, and closes the cluster to them. */
#include <errno.h>

#include "base/json.h"
#include "cli/cluster/cluster.h"
#include "cli/listing.h"
#include "cluster/rules/conversion.h"
#include "cluster/rules/keys.h"
#include "cluster/rules/paths.h"
#include "cluster/system.h"
#include "net/member-list.h"
#include "store/client/http-storeclient.h"

#define ASK_TIMEOUT (3 * USEC_PER_SEC)

static int ask(ClusterGroup *group, const Url *url, const char *method, const char *target, const char *body,
               JsonAnswer *ret, Error *error) {
        const HttpCallSpec spec = {
                .url = url,
                .method = method,
                .target = target,
                .headers = MEMBER_LIST_AS_ADVERTISED,
                .body = body ? slice_from(body) : (Slice){NULL, 0},
                .connect_timeout = ASK_TIMEOUT,
                .head_timeout = ASK_TIMEOUT,
                .idle_timeout = ASK_TIMEOUT,
        };
        int r = json_call(&group->loop, group->http, &spec, ret, error);

        if (r < 0)
                return r;
        if (ret->status == 200 && json_is_object(ret->json))
                return 0;
        if (ret->status == 404)
                r = error_set(error, -EOPNOTSUPP,
                              "this member runs an earlier version, which guards nothing: update it first");
        else
                r = error_set(error, -EACCES, "%s",
                              *json_text(ret->json, "message") ? json_text(ret->json, "message")
                                                               : "the answer is invalid");
        json_answer_deinit(ret);
        return r;
}

/* The first address at which this machine's store answers. */
static int find_store(ClusterGroup *group, Url *ret, JsonAnswer *ret_guard, Error *error) {
        _cleanup_free_ Url *urls = NULL;
        size_t count = 0;
        int r = url_parse_list(group->store, 2379, &urls, &count, error);

        for (size_t i = 0; r >= 0 && i < count; i++) {
                r = ask(group, &urls[i], "GET", "/faering/v1/guard", NULL, ret_guard, error);
                *ret = urls[i];
                if (r >= 0 || r == -EACCES || r == -EOPNOTSUPP)
                        return r;
                r = 0;
        }
        return r < 0 ? r
                     : error_prefix(error, -EHOSTUNREACH,
                                    "no store answers on this machine (--store names another address)");
}

static void add_visitors(json_t *rows, json_t *member, const json_t *guard) {
        json_t *visitor;
        size_t i;

        json_array_foreach (json_object_get(guard, "visitors"), i, visitor) {
                (void)json_object_set(visitor, "member", member);
                (void)json_array_append(rows, visitor);
        }
}

/* Each member knows only those who came to it. */
static int collect(ClusterGroup *group, const Url *store, json_t *rows) {
        _cleanup_json_answer_ JsonAnswer members = {0};
        Error error = ERROR_NONE;
        json_t *member;
        int silent = 0;
        size_t i;

        if (ask(group, store, "GET", "/v2/members", NULL, &members, &error) < 0) {
                cli_complain(group->program, "secure: cannot ask for the members: %s", error.text);
                return 1;
        }
        json_array_foreach (json_object_get(members.json, "members"), i, member) {
                const char *text = json_item(json_object_get(member, "clientURLs"), 0);
                _cleanup_json_answer_ JsonAnswer guard = {0};
                Url url;

                if (url_parse(text, 2379, &url, &error) >= 0 &&
                    ask(group, &url, "GET", "/faering/v1/guard", NULL, &guard, &error) >= 0) {
                        add_visitors(rows, json_object_get(member, "name"), guard.json);
                        continue;
                }
                cli_complain(group->program, "secure: member %s (%s) does not list its clients: %s",
                             json_text(member, "name"), text, error.text);
                silent++;
        }
        return silent;
}

static const char *describe(const char *mode) {
        if (str_equals(mode, "tls"))
                return "closed: other machines need a certificate for all requests";
        if (str_equals(mode, "closed"))
                return "closed: only the cluster's own machines may run programs on all of them";
        if (str_equals(mode, "machines"))
                return "open to other machines without a check; closed to containers and users of the members";
        return "open: whoever reaches the store, each container included, can run programs as root on all machines";
}

static void print_visitors(const json_t *rows) {
        static const Column columns[] = {
                {"ADDRESS", .key = "address"}, {"LAST KEY", .key = "key"},  {"REQUESTS", .key = "count"},
                {"LAST", .key = "last"},       {"MEMBER", .key = "member"}, {0},
        };

        if (json_array_size(rows) == 0) {
                printf("All clients seen so far could still use it after closing.\n");
                return;
        }
        printf("After closing, these clients would be refused:\n");
        (void)listing_print(&(Listing){.columns = columns}, rows);
}

/* Closes it: with certificates plain HTTP ends, too. */
static int close_cluster(ClusterGroup *group, const Url *store, Error *error) {
        _cleanup_json_answer_ JsonAnswer closed = {0};
        int r = conversion_check(group->system, error);

        if (r == -ENOENT)
                return ask(group, store, "PUT", "/faering/v1/guard", "closed", &closed, error);
        if (r < 0)
                return r;
        r = cluster_take_machine(group, error) ?: command_secure_finish(group->system, error);
        return r > 0 ? -EBUSY : r;
}

/* As root, and with a store that systemd runs. */
static bool can_convert(const ClusterGroup *group) {
        return geteuid() == 0 && system_is_active(group->system, MACHINE_STORE_UNIT);
}

static int convert_cluster(const ClusterGroup *group, Error *error) {
        int r = cluster_take_machine(group, error) ?: command_secure(group->system, error);

        return r > 0 ? -EBUSY : r;
}

static int follow_step(System *system, void *userdata, Error *error) {
        return conversion_follow(system, userdata, error);
}

static int follow_conversion(const ClusterGroup *group, Error *error) {
        _cleanup_(conversion_follower_deinit) ConversionFollower follower = {0};

        return system_check_root(error) ?: cluster_follow(group->system, follow_step, &follower, error);
}

static int look_and_close(ClusterGroup *group, bool convert, bool finish, Error *error) {
        _cleanup_json_answer_ JsonAnswer guard = {0};
        json_auto_t *rows = json_array();
        const char *mode;
        Url store;
        int r;

        r = find_store(group, &store, &guard, error);
        if (r < 0)
                return r;
        mode = json_text(guard.json, "mode");
        printf("The cluster is %s.\n", describe(mode));
        cli_flush();
        /* --finish may have been cut short after its last change but one */
        if (str_equals(mode, "tls") && finish && can_convert(group) && unfinished_check(group->system, NULL) == -EBUSY)
                return close_cluster(group, &store, error);
        if (str_equals(mode, "closed") || str_equals(mode, "tls"))
                return 0;
        if (convert && !finish && can_convert(group)) {
                r = convert_cluster(group, error);
                if (r < 0)
                        return r;
        }
        (void)collect(group, &store, rows);
        print_visitors(rows);
        if (!finish) {
                printf("\"%s secure --finish\" closes it.\n", group->program);
                return 0;
        }
        r = close_cluster(group, &store, error);
        if (r >= 0)
                printf("It is closed now.\n");
        return r;
}

int cluster_verb_secure(void *userdata, VerbCall *call) {
        ClusterGroup *group = userdata;
        bool finish = false, look = false, follow = false, elsewhere;
        const Option options[] = {
                {"finish", 0, OPTION_SWITCH, NULL, NULL, "close it now; this cannot be undone", &finish, NULL},
                {"look", 0, OPTION_SWITCH, NULL, NULL, "change nothing, only list the clients that would be refused",
                 &look, NULL},
                {"store", 0, OPTION_STRING, "URLS", NULL,
                 "the store to ask, without giving anybody certificates (default: " STORECLIENT_LOCAL ")",
                 &group->store, NULL},
                {"follow", 0, OPTION_SWITCH, NULL, NULL, NULL, &follow, NULL}, /* what the unit does */
                {0},
        };
        Error error = ERROR_NONE;
        int r;

        if (!verb_read(call, options))
                return call->exit_code;
        elsewhere = group->store;
        if (option_default(&group->store, STORECLIENT_LOCAL) < 0)
                return CLI_FAILED;
        r = follow ? follow_conversion(group, &error) : look_and_close(group, !look && !elsewhere, finish, &error);
        return r < 0 ? cluster_fail(group, "secure", &error) : CLI_OK;
}
