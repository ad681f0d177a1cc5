/*
 * Warns of "ports" that open a database to the whole network. Many Compose files have such lines from a laptop, or in the
 * belief that the other services need them.
 */
#include "app/draft/internal.h"
#include "app/draft/publish.h"
#include "base/json.h"

typedef struct DatabasePort {
        uint16_t port; /* in the container */
        const char *name;
        const char *image; /* a part of the image's name, if a well-known web server has the same port */
} DatabasePort;

static const DatabasePort database_ports[] = {
        {1433, "SQL Server", ""},   {1521, "Oracle", ""},        {3306, "MySQL", ""},
        {5432, "PostgreSQL", ""},   {5984, "CouchDB", ""},       {6379, "Redis", ""},
        {7687, "Neo4j", ""},        {8086, "InfluxDB", ""},      {8123, "ClickHouse", "clickhouse"},
        {9042, "Cassandra", ""},    {9200, "Elasticsearch", ""}, {11211, "memcached", ""},
        {26257, "CockroachDB", ""}, {27017, "MongoDB", ""},
};

/* NULL if the port is not a database's. */
static const char *find_database(const json_t *model, json_int_t port) {
        for (size_t i = 0; i < ARRAY_SIZE(database_ports); i++)
                if (database_ports[i].port == port && strstr(json_text(model, "image"), database_ports[i].image))
                        return database_ports[i].name;
        return NULL;
}

/* Whoever names one address has chosen the network, such as a private one. "::" has many spellings. */
static bool is_any_address(const char *address) {
        return address[strspn(address, "0.:[]")] == '\0';
}

int app_warn_of_database_ports(Drafting *service) {
        const char *mode = json_text(service->model, "network_mode");
        const json_t *entry;
        size_t i;

        if (str_equals(mode, "host") || str_equals(mode, "none")) /* "ports" has no effect then */
                return 0;
        json_array_foreach (json_object_get(service->model, "ports"), i, entry) {
                const char *published = json_text(entry, "published"), *protocol = json_text(entry, "protocol");
                const long long target = json_int(entry, "target");
                const char *database = find_database(service->model, target);
                const bool is_tcp = !*protocol || str_equals(protocol, "tcp");
                const StringList *warnings = &service->project->warnings;
                const size_t before = warnings->length;
                int r;

                if (!database || !is_any_address(json_text(entry, "host_ip")) ||
                    app_is_port_replaced(service->record, published, protocol))
                        continue;
                r = compose_warn(service->project, entry, NULL,
                                 "%s opens port %lld (%s) to the whole network, and firewalls such as ufw do not stop "
                                 "that. Other services reach %s by its name without \"ports\". Remove the entry, or "
                                 "write \"127.0.0.1:%s:%lld%s%s\"",
                                 service->name, target, database, service->name, published, target, is_tcp ? "" : "/",
                                 is_tcp ? "" : protocol);
                if (r < 0)
                        return r;
                if (warnings->length == before)
                        continue;
                r = string_list_add(&service->project->exposures, warnings->items[before]);
                if (r < 0)
                        return r;
        }
        return 0;
}
