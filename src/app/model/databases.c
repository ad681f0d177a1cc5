/* The table of databases, with the folders of their official images and of Bitnami's. */
#include "app/model/databases.h"

#include "base/json.h"
#include "base/path.h"

const Database known_databases[] = {
        {"PostgreSQL", "postgres postgresql postgis pgvector pgvecto-rs timescaledb timescaledb-ha",
         "/var/lib/postgresql/data /var/lib/postgresql/[0-9]*/* /var/lib/pgsql/data /bitnami/postgresql "
         "/home/postgres/pgdata",
         "", "PGDATA"},
        {"MySQL", "mysql mysql-server mariadb percona percona-server", "/var/lib/mysql /bitnami/mysql /bitnami/mariadb",
         "/config/databases", "--datadir"},
        {"MongoDB", "mongo mongodb mongodb-community-server", "/var/lib/mongodb /bitnami/mongodb", "/data/db",
         "--dbpath"},
        {"Redis", "redis redis-stack redis-stack-server valkey keydb", "/var/lib/redis /bitnami/redis /bitnami/valkey",
         "/data", "--dir"},
        {"SQL Server", "", "/var/opt/mssql/data", "", ""},
        {"Oracle", "", "/opt/oracle/oradata", "", ""},
        {"CouchDB", "couchdb", "/opt/couchdb/data", "", ""},
        {"Neo4j", "neo4j", "/var/lib/neo4j/data", "/data", ""},
        {"InfluxDB", "influxdb", "/var/lib/influxdb /var/lib/influxdb2", "", ""},
        {"ClickHouse", "clickhouse clickhouse-server", "/var/lib/clickhouse", "", ""},
        {"Cassandra", "cassandra scylla", "/var/lib/cassandra /var/lib/scylla", "", ""},
        {"Elasticsearch", "elasticsearch opensearch", "/usr/share/elasticsearch/data /usr/share/opensearch/data", "",
         ""},
        {"CockroachDB", "", "/cockroach/cockroach-data", "", ""},
        {0},
};

Slice database_short_name(const char *image) {
        const char *name = path_base_name(image);

        return (Slice){name, strcspn(name, ":@")};
}

const Database *database_find(const char *image) {
        const Slice name = database_short_name(image);

        for (const Database *database = known_databases; name.length > 0 && database->name; database++)
                if (slice_find_word(slice_from(database->images), ' ', name) >= 0)
                        return database;
        return NULL;
}

bool database_is_helper(const char *name) {
        static const char *const words[] = {"backrest", "backup", "barman",   "borg",  "dump",
                                            "exporter", "restic", "sentinel", "wal-g", "walg"};
        const Slice short_name = database_short_name(name);

        for (size_t i = 0; i < ARRAY_SIZE(words); i++)
                if (memmem(short_name.data, short_name.length, words[i], strlen(words[i])))
                        return true;
        return false;
}

/* ---- commands ---- */

#define SERVER_PROGRAMS                                                                                                \
        "cassandra clickhouse-server couchdb elasticsearch keydb-server mariadbd mariadbd-safe mongod mysqld "         \
        "mysqld_safe opensearch postgres postmaster redis-server sqlservr valkey-server"
#define QUESTIONS "--describe-config --help --print-defaults --version -? -V" /* a server answers, and ends */
#define SHELLS "ash bash dash sh"

typedef struct Server {
        const char *database, *programs, *options;
} Server;

static const Server servers_with_options[] = {
        {"PostgreSQL", "postgres postmaster", "-D data_directory --data_directory --data-directory"},
        {"MySQL", "mysqld mysqld_safe mariadbd mariadbd-safe", "--datadir -h"},
        {"MongoDB", "mongod", "--dbpath"},
        {"Redis", "redis-server valkey-server keydb-server", "--dir"},
};

typedef struct Reading {
        enum { AT_PROGRAM, AT_USER, AT_OTHER_ARGUMENT, AT_OPTION, AT_FOLDER } place;
        const Server *server;
        Slice folder;
        enum { STARTS_NOTHING, STARTS_ON_REQUEST, STARTS_SERVER } command; /* the one of a script that is being read */
        unsigned servers;                                                  /* that earlier commands start */
        bool is_script;                                                    /* so that ";" and the like end a command */
} Reading;

static bool is_among(const char *words, Slice word) {
        return word.length > 0 && slice_find_word(slice_from(words), ' ', word) >= 0;
}

/* With -C, PostgreSQL prints a setting, but MySQL starts with another character set. */
static bool is_question(Slice word, bool is_for_postgres) {
        return is_among(QUESTIONS, word) || (is_for_postgres && is_among("-C", word));
}

/* As in PGUSER="postgres", whose value is passed over like the name of a user. */
static bool is_before_quoted_value(Slice word) {
        const char *end = word.data + word.length;

        return end[-1] == '=' && (end[0] == '"' || end[0] == '\'') && end[1] != end[0];
}

/* Only a program counts, since "postgres" is also the name of a user and of a host. */
static void read_program(Reading *reading, Slice word) {
        const char *slash = memrchr(word.data, '/', word.length);
        const Slice name = slash ? (Slice){slash + 1, (size_t)(word.data + word.length - slash - 1)} : word;

        reading->is_script |= is_among(SHELLS " su", name);
        if (is_before_quoted_value(word))
                reading->place = AT_USER;
        if (word.data[0] == '-' || memchr(word.data, '=', word.length) ||
            is_among(SHELLS " docker-entrypoint.sh dumb-init entrypoint.sh env exec tini", name))
                return;
        if (is_among(SERVER_PROGRAMS, name))
                reading->command = STARTS_SERVER;
        if (is_among("pg_ctl pg_ctlcluster", name))
                reading->command = STARTS_ON_REQUEST;
        reading->place = is_among("gosu su su-exec", name) ? AT_USER : AT_OTHER_ARGUMENT;
        for (size_t i = 0; i < ARRAY_SIZE(servers_with_options); i++)
                if (is_among(servers_with_options[i].programs, name)) {
                        reading->place = AT_OPTION;
                        reading->server = &servers_with_options[i];
                        reading->folder = (Slice){0};
                }
}

static void read_folder(Reading *reading, Slice word) {
        if (word.length > 0 && word.data[0] == '/' && !memchr(word.data, '$', word.length))
                reading->folder = word;
        reading->place = AT_OPTION;
}

/* The value follows as the next word, after "=", or at once as in "-D/pg". */
static void read_option(Reading *reading, Slice word) {
        size_t length = min_of(strcspn(word.data, "=/"), word.length);

        if (!is_among(reading->server->options, (Slice){word.data, length}))
                return;
        length += word.data[length] == '=';
        reading->place = AT_FOLDER;
        if (length < word.length)
                read_folder(reading, (Slice){word.data + length, word.length - length});
}

static void end_command(Reading *reading) {
        reading->servers += reading->command == STARTS_SERVER;
        reading->command = STARTS_NOTHING;
        reading->place = AT_PROGRAM;
}

static void read_word(Reading *reading, Slice word) {
        if (is_question(word, reading->place == AT_OPTION && str_equals(reading->server->database, "PostgreSQL")))
                reading->command = STARTS_NOTHING;
        if (reading->command == STARTS_ON_REQUEST && is_among("restart start", word))
                reading->command = STARTS_SERVER;
        if (reading->place == AT_PROGRAM)
                read_program(reading, word);
        else if (reading->place == AT_USER && word.data[0] != '-')
                reading->place = AT_PROGRAM;
        else if (reading->place == AT_OPTION)
                read_option(reading, word);
        else if (reading->place == AT_FOLDER)
                read_folder(reading, word);
}

static void read_arguments(Reading *reading, const json_t *arguments) {
        for (size_t i = 0; i < json_array_size(arguments); i++)
                for (const char *at = json_item(arguments, i); *at;) {
                        const Slice word = {at, strcspn(at, " \t\"'\\;&|\n")};

                        if (word.length > 0)
                                read_word(reading, word);
                        else if (str_starts_with(at, "\\\n"))
                                at++;
                        else if (reading->is_script && strchr(";&|\n", *at))
                                end_command(reading);
                        at += word.length ?: 1;
                }
}

ServerCommand database_read_command(const json_t *body) {
        Reading reading = {.place = AT_PROGRAM, .is_script = true}; /* the image's entry point may be a shell */

        read_arguments(&reading, json_object_get(body, "Entrypoint"));
        read_arguments(&reading, json_object_get(body, "Cmd"));
        return (ServerCommand){reading.server ? reading.server->database : "", reading.folder};
}

bool database_is_question(const json_t *words) {
        for (size_t i = 0; i < json_array_size(words); i++)
                if (is_question(slice_from(json_item(words, i)),
                                str_equals(path_base_name(json_item(words, 0)), "postgres")))
                        return true;
        return false;
}

bool database_starts_server(const json_t *words) {
        Reading reading = {.place = AT_PROGRAM};

        read_arguments(&reading, words);
        end_command(&reading);
        return reading.servers > 0;
}

bool database_repeats_program(const json_t *body, const json_t *words) {
        const json_t *own = json_object_get(body, "Cmd");
        bool is_shell;

        if (json_array_size(own) == 0 || json_item(own, 0)[0] == '-')
                own = json_object_get(body, "Entrypoint");
        if (json_array_size(own) == 0 ||
            !str_equals(path_base_name(json_item(own, 0)), path_base_name(json_item(words, 0))))
                return false;
        is_shell = is_among(SHELLS, slice_from(path_base_name(json_item(own, 0))));
        for (size_t i = 1; i < json_array_size(own) && (is_shell || json_item(own, i)[0] != '-'); i++)
                if (!str_equals(json_item(own, i), json_item(words, i)))
                        return false;
        return true;
}
