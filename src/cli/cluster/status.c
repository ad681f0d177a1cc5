/* status: the machines of the cluster, and which of them answer. */
#include <errno.h>
#include <stdio.h>

#include "cli/cluster/this-machine.h"
#include "cli/table.h"
#include "cluster/http-link.h"

/* Whether it only keeps a copy, as it says itself. */
static bool keeps_copy(StoreLink *store) {
        _cleanup_free_ char *metrics = NULL;

        return store_link_get_metrics(store, &metrics, NULL) >= 0 && strstr(metrics, "\netcd_server_is_learner 1\n");
}

/* Asks the machine itself, by TLS. */
static const char *look(const json_t *member, TlsContext *tls, bool *ret_copy, Error *error) {
        const char *url = json_string_value(json_array_get(json_object_get(member, "clientURLs"), 0));
        _cleanup_store_link_ StoreLink store = {0};
        int r;

        if (!*json_text(member, "name") || !url)
                return "has not started yet";
        r = store_link_open(&store, url, tls, error);
        if (r >= 0)
                r = store_link_check_health(&store, error);
        *ret_copy = r >= 0 && keeps_copy(&store);
        return r >= 0 ? "answers" : error->text;
}

/* A worker serves other machines its units' logs, and nothing else. */
static const char *look_at_worker(const StoreNode *worker, TlsContext *tls, Error *error) {
        Url url = {.scheme = URL_HTTPS, .port = 49154};
        _cleanup_http_link_ HttpLink fleet = {0};
        _cleanup_http_answer_ HttpAnswer answer = {0};
        char text[URL_TEXT_MAX];
        int r;

        (void)snprintf(url.host, sizeof(url.host), "%s", worker_address(worker));
        url_format(&url, text);
        r = http_link_open(&fleet, text, tls, error);
        if (r >= 0)
                r = http_link_send(&fleet, "GET", "/", NULL, &answer, error);
        return r >= 0 ? "answers" : error->text;
}

static void add_row(Table *table, const json_t *member, const char *role, const char *state) {
        const char *peer = json_string_value(json_array_get(json_object_get(member, "peerURLs"), 0)) ?: "";
        Url url = {0};

        (void)url_parse(peer, 0, &url, NULL);
        (void)table_add(table, *json_text(member, "name") ? json_text(member, "name") : "-");
        (void)table_add(table, url.host);
        (void)table_add(table, role);
        (void)table_add(table, state);
}

/* Returns how many do not answer. */
static int print_machines(const json_t *members, const StoreNode *workers, uint64_t leader, TlsContext *tls) {
        static const char *const headings[] = {"MACHINE", "ADDRESS", "ROLE", "STATE"};
        _cleanup_table_ Table table;
        json_t *member;
        int silent = 0;
        size_t i;

        table_init(&table, ARRAY_SIZE(headings));
        for (i = 0; i < ARRAY_SIZE(headings); i++)
                (void)table_add(&table, headings[i]);
        json_array_foreach (members, i, member) {
                Error error = ERROR_NONE;
                bool leads = leader == store_member_id(member), copy = false;
                const char *state = look(member, tls, &copy, &error);

                add_row(&table, member, leads ? "leader" : copy ? "copy" : "voter", state);
                silent += str_equals(state, "answers") ? 0 : 1;
        }
        for (i = 0; i < workers->node_count; i++) {
                const StoreNode *worker = &workers->nodes[i];
                Error error = ERROR_NONE;
                const char *state = look_at_worker(worker, tls, &error);

                (void)table_add(&table, store_node_name(worker));
                (void)table_add(&table, worker_address(worker));
                (void)table_add(&table, "worker");
                (void)table_add(&table, state);
                silent += str_equals(state, "answers") ? 0 : 1;
        }
        table_print(&table, TABLE_SPACES, true);
        return silent;
}

int cluster_verb_status(void *userdata, int argc, char **argv) {
        const ClusterGroup *group = userdata;
        _cleanup_string_list_ StringList arguments = {0};
        _cleanup_store_node_ StoreNode *workers = NULL;
        json_auto_t *members = NULL;
        _cleanup_store_link_ StoreLink store = {0};
        TlsContext *tls = NULL;
        Error error = ERROR_NONE;
        ThisMachine machine;
        int code, r;

        if (cluster_parse(group, "status", NULL, argc, argv, &arguments, 0, &code) < 0)
                return code;
        r = this_machine_read(&machine, &error);
        if (r >= 0)
                r = this_machine_store(&store, &error);
        if (r >= 0)
                r = workers_list(&store, &workers, &error); /* a quorum read: after it the members are current */
        if (r >= 0)
                r = store_link_list_members(&store, &members, &error);
        if (r >= 0)
                r = this_machine_tls(&tls, &error);
        if (r < 0)
                return cluster_fail(group, "status", &error);
        printf("Cluster \"%s\"; this machine is %s.\n", machine.cluster, machine.identity.name);
        code = print_machines(members, workers, store_link_find_leader(&store), tls) > 0 ? CLI_FAILED : CLI_OK;
        if (machine.provisional)
                printf("The token of the cloud-configs still lets machines in; \"journalctl -u faering-assemble\" says "
                       "what it waits for.\n");
        (void)tls_context_free(tls);
        return code;
}
