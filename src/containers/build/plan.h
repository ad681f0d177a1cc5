#pragma once
/*
 * What a build by BuildKit's rules does, worked out before anything runs: the stages that its result needs, their steps, and the
 * files that the client must send. Pure: the configurations of base images are an argument.
 */
#include "containers/build/stage.h"
#include "containers/image/manifest.h"

/* The name of the main context among the client's folders. */
#define PLAN_CONTEXT "context"

/* An image that stages begin with. */
typedef struct PlanImage {
        char *name;
        char platform[PLATFORM_TEXT_MAX]; /* "": any */
        json_t *root;                     /* its whole configuration */
} PlanImage;

typedef struct PlanRequest {
        const Dockerfile *dockerfile;
        bool newest;                   /* see BuildScope */
        const char *target, *platform; /* NULL: the last stage, and this machine's */
        const StringList *arguments, *labels;
        const StringList *contexts;     /* names, and "docker-image://NAME" or "local:FOLDER", in turn */
        const StringList *fresh_stages; /* names of those that must not come from the cache */
        const PlanImage *images;        /* those that are known */
        size_t n_images;
} PlanRequest;

typedef enum PlanBase {
        PLAN_SCRATCH,
        PLAN_IMAGE,
        PLAN_STAGE,
} PlanBase;

/* An image that is only copied from is a stage, too, and has no steps. */
typedef struct PlanStage {
        char *label; /* "build ", as it stands before the numbers of its steps; may be empty */
        unsigned line;
        PlanBase base;
        size_t from; /* among the request's images, or among the stages before this one */
        char platform[PLATFORM_TEXT_MAX];
        bool is_fresh;
        Stage state; /* after its last step */
        Step *steps;
        size_t n_steps, capacity;
} PlanStage;

typedef struct PlanFolder {
        char *name;       /* what the client calls it */
        StringList paths; /* patterns of what is needed */
        bool is_whole;    /* all of it is */
} PlanFolder;

typedef struct Plan {
        PlanStage *stages; /* each comes after those that it needs, and the last is the result */
        size_t n_stages, stage_capacity;
        PlanFolder *folders;
        size_t n_folders, folder_capacity;
        WallUsec epoch;   /* SOURCE_DATE_EPOCH; below zero: none */
        PlanImage wanted; /* see plan_make() */
        unsigned line;    /* where it has failed, or needs the image */
} Plan;

void build_plan_deinit(Plan *plan);

/* 1: the plan is complete. 0: it needs the image `wanted`; add that to the request, and plan again. *ret is always the caller's to release. */
int plan_make(const PlanRequest *request, Plan *ret, Error *error);
