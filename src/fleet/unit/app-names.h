#pragma once
/*
 * The names of an application's units and containers, which both "faering deploy" and fleet must know. The name of an
 * application has no dot, so a dot behind it keeps the names of two applications apart.
 */
#include <stdbool.h>

#include "base/app-labels.h"
#include "base/error.h"

enum {
        APP_NAME_MAX = 63,
        APP_SERVICE_MAX = 63,
        APP_REPLICAS_MAX = APPLICATION_REPLICAS_MAX,
};

typedef struct AppName {
        char text[APP_NAME_MAX + APP_SERVICE_MAX + 32];
} AppName;

/* -EINVAL with `error`. */
int app_name_check(const char *name, Error *error);

/* "shop-web@2.service", or "shop.web-ui@2.service" for a service with a dash. Instance 0 gives the template. */
AppName app_unit_name(const char *app, const char *service, unsigned instance, const char *type);

/* "shop.web.2". Instance 0 gives "shop.web", which is also the name of the service's bundle. */
AppName app_container_name(const char *app, const char *service, unsigned instance);

/* The unit of the container with that name. False: the name is not that of an instance of the application. */
bool app_unit_of_container(const char *app, const char *container, AppName *ret);

/* The service and the number in the name of one of the application's units. `ret_number` may be NULL. */
AppName instance_service_of(const char *app, const char *unit, unsigned *ret_number);

/* Instances have the numbers 1 to APP_REPLICAS_MAX. A unit with another one counts as that of "faering app run". */
bool app_number_is_one_off(unsigned number);
