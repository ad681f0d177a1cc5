/* The table of databases, with the folders of their official images and of Bitnami's. */
#include "app/model/databases.h"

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

bool database_is_server(const char *program) {
        static const char servers[] = "cassandra clickhouse-server couchdb elasticsearch mariadbd mariadbd-safe mongod "
                                      "mysqld mysqld_safe opensearch postgres redis-server sqlservr valkey-server";

        return slice_find_word(slice_from(servers), ' ', database_short_name(program)) >= 0;
}
