/* Forms the names of an application's units and containers, and takes them apart. */
#include "fleet/unit/app-names.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/str.h"

int app_name_check(const char *name, Error *error) {
        const size_t length = strlen(name);

        if (length > 0 && length <= APP_NAME_MAX && !strchr("_-", name[0]) &&
            strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_-") == length)
                return 0;
        return error_set(error, -EINVAL,
                         "\"%.100s\" cannot be the name of an application. A name has up to %d small letters, digits, "
                         "dashes and underscores, and begins with a letter or digit",
                         name, APP_NAME_MAX);
}

AppName app_unit_name(const char *app, const char *service, unsigned instance, const char *type) {
        AppName name;

        /* With a precision of 0, printf prints no digit for the number 0. */
        (void)snprintf(name.text, sizeof(name.text), "%s%c%s@%.0u.%s", app, strchr(service, '-') ? '.' : '-', service,
                       instance, type);
        return name;
}

AppName app_container_name(const char *app, const char *service, unsigned instance) {
        AppName name;

        (void)snprintf(name.text, sizeof(name.text), "%s.%s%s%.0u", app, service, instance > 0 ? "." : "", instance);
        return name;
}

bool app_unit_of_container(const char *app, const char *container, AppName *ret) {
        const char *dot = strrchr(container, '.');
        const size_t skip = strlen(app) + 1;
        char service[APP_SERVICE_MAX + 1];
        uint64_t number;

        if (!dot || (size_t)(dot - container) <= skip || str_parse_u64(slice_from(dot + 1), UINT32_MAX, &number) < 0)
                return false;
        (void)snprintf(service, sizeof(service), "%.*s", (int)((size_t)(dot - container) - skip), container + skip);
        if (!str_equals(app_container_name(app, service, (unsigned)number).text, container))
                return false;
        *ret = app_unit_name(app, service, (unsigned)number, "service");
        return true;
}

AppName instance_service_of(const char *app, const char *unit, unsigned *ret_number) {
        const char *service = unit + min_of(strlen(app) + 1, strlen(unit));
        const size_t length = strcspn(service, "@");
        AppName name;

        (void)snprintf(name.text, sizeof(name.text), "%.*s", (int)length, service);
        if (ret_number)
                *ret_number = service[length] ? (unsigned)strtoul(service + length + 1, NULL, 10) : 0;
        return name;
}

bool app_number_is_one_off(unsigned number) {
        return number == 0 || number > APP_REPLICAS_MAX;
}
