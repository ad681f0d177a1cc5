/* Reads the entrance's state from fleet, and puts a certificate's state into words. */
#include "client/fleet/entrance.h"

#include <time.h>

#include "base/json.h"
#include "base/time-text.h"

json_t *entrance_read(FleetClient *client) {
        _cleanup_json_answer_ JsonAnswer answer = {0};

        if (fleet_client_get(client, ENTRANCE_RESOURCE, NULL, client->request_timeout, &answer, NULL) < 0 ||
            answer.status != 200)
                return NULL;
        return json_incref(answer.json);
}

json_t *entrance_certificate(const json_t *entrance, const char *host) {
        return json_object_get(json_object_get(entrance, "certificates"), host);
}

void entrance_format_day(const json_t *seconds, Buffer *to) {
        (void)buffer_append_string(to, time_text_utc(json_integer_value(seconds), "%F").text);
}

void entrance_describe_certificate(const json_t *certificate, Buffer *to) {
        const char *source = json_text(certificate, "source"), *order = json_text(certificate, "order");

        if (!*source || str_equals(source, "none")) {
                (void)buffer_append_string(to, *source ? "none yet" : "unknown");
        } else if (str_equals(source, "local")) {
                (void)buffer_append_string(to, "local CA");
        } else {
                (void)buffer_printf(to, "%s, until ",
                                    str_equals(source, "own") ? "own" : json_text(certificate, "issuer"));
                entrance_format_day(json_object_get(certificate, "expires"), to);
        }
        if (str_equals(order, "due"))
                (void)buffer_append_string(to, "; ordering");
        else if (str_equals(order, "failed"))
                (void)buffer_append_string(to, "; the order failed");
        else if (json_flag(certificate, "held"))
                (void)buffer_append_string(to, "; a distrusted one is held back");
}
