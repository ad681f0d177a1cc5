#include "containers/network/cluster-names.h"

#include "base/buffer.h"
#include "containers/network/test-cluster.h"

#define INSTANCE(address, networks, app, service, number, more)                                                        \
        "{'address':'10.210." address "','networks':[" networks "],'application':'" app "','container':'" app          \
        "." service "." number "','instance':'" app "-" service "-" number "','hostName':'host" app service number     \
        "'" more "}"
#define NAME(last, network, name, more)                                                                                \
        "{'address':'10.210.128." last "','network':'" network "','name':'" name "'," more "}"

/* The asker is a node of shop. Both shop and wiki have a db, but only that of wiki is in the network proxy. */
// clang-format off
static const char applications[] =
        "{'members':["
        INSTANCE("1.2", "'proxy','shop'", "shop", "node", "1", ",'unit':'web.service','names':['node','shop-node-1']") ","
        INSTANCE("2.2", "'shop'", "shop", "node", "2", "") ","
        INSTANCE("2.3", "'shop'", "shop", "db", "1", "") ","
        INSTANCE("2.4", "'proxy'", "wiki", "db", "1", "") ","
        INSTANCE("2.5", "'blog'", "blog", "db", "1", "") "],'services':["
        NAME("1", "proxy", "db", "'application':'wiki','instances':['10.210.2.4']") ","
        NAME("2", "shop", "db", "'application':'shop','instances':['10.210.2.3'],'tasks':['10.210.2.3','10.210.2.6']") ","
        NAME("3", "shop", "shop-db-1", "'application':'shop','instances':[]") ","
        NAME("4", "shop", "node", "'application':'shop','instances':['10.210.2.2'],'direct':true") ","
        NAME("5", "shop", "shop-node-2", "'application':'shop','instances':['10.210.2.2'],'direct':true") ","
        NAME("6", "proxy", "cache", "'instances':['10.210.2.4'],'applications':{'shop':{'instances':[]},"
                                    "'wiki':{'instances':['10.210.2.4']}}") "]}";
// clang-format on

typedef struct Case {
        const char *name;
        ClusterAnswer answer;
        const char *addresses; /* the last two bytes of each */
} Case;

static void check_names(const char *changes, const Case *cases, size_t count) {
        _cleanup_(cluster_document_freep) ClusterDocument *document = test_document(changes);
        _cleanup_string_list_ StringList own = {0};
        const ClusterAsker asker = {document, cluster_document_unit(document, "web.service"), &own};

        assert_int_equal(string_list_add(&own, "Host"), 0);
        for (const Case *one = cases; one < cases + count; one++) {
                _cleanup_string_list_ StringList addresses = {0};
                _cleanup_buffer_ Buffer text = BUFFER_INIT;
                const ClusterAnswer answer = cluster_names_resolve(&asker, one->name, &addresses);

                for (size_t i = 0; i < addresses.length; i++)
                        (void)buffer_printf(&text, "%s%s", i > 0 ? " " : "", addresses.items[i] + strlen("10.210."));
                if (answer != one->answer || !str_equals(buffer_string(&text), one->addresses))
                        fail_msg("%s: %d, %s", one->name, answer, buffer_string(&text));
        }
}

static void test_names_of_units(void **state) {
        static const Case cases[] = {
                {"db", CLUSTER_FOREIGN, "128.1"}, {"db.shop", CLUSTER_FOREIGN, "128.1"},
                {"web", CLUSTER_OWN, "1.2"},      {"web.back", CLUSTER_FOREIGN, "128.2"},
                {"host", CLUSTER_OWN, "1.2"},     {"host.shop", CLUSTER_OWN, "1.2"},
                {"cache", CLUSTER_UNKNOWN, ""},   {"cache.blog", CLUSTER_UNKNOWN, ""},
                {"db.back", CLUSTER_UNKNOWN, ""}, {".shop", CLUSTER_UNKNOWN, ""},
                {"", CLUSTER_UNKNOWN, ""},        {"tasks.db", CLUSTER_FOREIGN, "2.2"},
                {"tasks.", CLUSTER_UNKNOWN, ""},  {"tasks.cache", CLUSTER_UNKNOWN, ""},
        };

        (void)state;
        check_names("{}", cases, ARRAY_SIZE(cases));
}

static void test_names_of_applications(void **state) {
        static const Case cases[] = {
                {"db", CLUSTER_OWN, "128.2"},
                {"db.proxy", CLUSTER_FOREIGN, "128.1"},
                {"tasks.db", CLUSTER_OWN, "2.3 2.6"},
                {"tasks.db.proxy", CLUSTER_FOREIGN, "2.4"},
                {"node", CLUSTER_OWN, "1.2 2.2"},
                {"shop-node-2", CLUSTER_OWN, "2.2"},
                {"cache", CLUSTER_OWN, "128.6"},
                {"tasks.cache", CLUSTER_OWN, ""},
                {"hostshopdb1", CLUSTER_FOREIGN, "128.3"},
                {"hostshopnode2.shop", CLUSTER_FOREIGN, "2.2"},
                {"hostwikidb1", CLUSTER_FOREIGN, "2.4"},
                {"hostwikidb1.shop", CLUSTER_UNKNOWN, ""},
                {"hostblogdb1", CLUSTER_UNKNOWN, ""},
                {"shop.db.1.shop", CLUSTER_FOREIGN, "2.3"},
        };

        (void)state;
        check_names(applications, cases, ARRAY_SIZE(cases));
}

static void test_addresses(void **state) {
        static const char *const cases[][2] = {{"10.210.2.3", "shop.db.1.shop"},
                                               {"10.210.2.4", "wiki.db.1.proxy"},
                                               {"10.210.128.2", "db.shop"},
                                               {"10.210.2.5", ""},
                                               {"10.210.2.9", ""}};
        _cleanup_(cluster_document_freep) ClusterDocument *document = test_document(applications);
        const ClusterAsker asker = {.document = document, .member = cluster_document_unit(document, "web.service")};

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *name = NULL;
                uint32_t address;

                assert_true(address_parse_ipv4(cases[i][0], &address));
                name = cluster_names_find(&asker, address);
                assert_string_equal(name ? name : "", cases[i][1]);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_names_of_units),
                cmocka_unit_test(test_names_of_applications),
                cmocka_unit_test(test_addresses),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
