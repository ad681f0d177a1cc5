#pragma once
/* How "faering app ps" and "list" put the state of an instance. */
#include "app/deploy/app.h"

/* The later ones are the worse. */
typedef enum ShownState { SHOWN_DONE, SHOWN_STOPPED, SHOWN_RUNNING, SHOWN_WAITING, SHOWN_FAILED } ShownState;

typedef struct InstanceWords {
        UnitVerdict verdict;
        ShownState state;
        const char *why; /* borrowed until the next look; may be "" */
} InstanceWords;

const char *app_state_name(ShownState state);

/* `running` is from app_running_containers(), or NULL to go by fleet's word alone. */
InstanceWords app_describe_instance(const App *app, const Instance *instance, const json_t *running);
