#pragma once
/*
 * A command of "faering deploy" or "faering app" in the simulation. Its draft, its records and its rollout are the
 * product's. This stands in for cli/app/drive.c, and for the API of the daemon that the command talks to.
 */
#include "app/rollout/rollout.h"
#include "programs.h"

enum { SHOP_DB, SHOP_MIGRATE, SHOP_WEB, SHOP_WORKER, SHOP_REPORT, SHOP_SERVICES };

extern const char *const shop_services[SHOP_SERVICES];

/* What the Compose file and its folder have. */
typedef struct Wish {
        struct {
                bool is_there;
                Mood mood;
                unsigned release;
        } services[SHOP_SERVICES];
        unsigned replicas;   /* of web */
        bool is_checked;     /* web has a health check, and otherwise "order: start-first" */
        bool restarts;       /* "restart: always" */
        bool stops_slowly;   /* db, web and worker have a stop_grace_period of minutes, and use it */
        bool port_is_dbs;    /* and otherwise the worker's */
        bool is_global;      /* the worker is */
        bool has_large_file; /* for db */
        bool has_alias;      /* report has, so its agent cannot keep a run over that change */
        bool reports_on_db;  /* report depends on db */
} Wish;

typedef struct Command {
        ChangeVerb verb;   /* CHANGE_NONE: "app resume" */
        Wish wish;         /* of a deploy */
        unsigned number;   /* of a rollback's version, or of web's instances */
        const char *named; /* the service of a start, restart or stop; NULL: all */
        bool can_ask, no_rollback;
} Command;

/* What the store has of the application. Zeroed is ready. */
typedef struct Shop {
        json_t *head;
        json_t *versions; /* by their numbers */
        uint32_t planned; /* bits by machine: those that plans have named for new data */
} Shop;

typedef enum Ending { ENDED_WELL, ENDED_BADLY, ENDED_BY_REFUSAL, ENDED_BY_DEATH } Ending;

/* Fills the zeroed `app` with the head and its two versions. */
void shop_read(const Shop *shop, Application *app);

/* `meddle` is called between any two actions and after each wait. It returns whether the command lives on. */
Ending command_run(World *world, Shop *shop, const Command *command, bool (*meddle)(void *userdata), void *userdata);

/* deploys.c */
void deploys_run(World *world, uint64_t seed, bool verbose);
