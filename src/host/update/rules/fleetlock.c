#include "host/update/rules/fleetlock.h"

#include "host/update/rules/lock.h"

#define GROUP_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-"

enum { GROUP_MAX = 64 };

/* Dots alone would name another folder of the store. */
static bool is_group(const char *group) {
        size_t length = strlen(group);

        return length <= GROUP_MAX && strspn(group, GROUP_CHARACTERS) == length && strspn(group, ".") < length;
}

static void carry_out(System *system, bool take, const char *group, FleetlockAnswer *answer) {
        int r = take ? lock_take(system, group, &answer->text) : lock_release(system, group, &answer->text);

        if (take && r != LOCK_TAKEN)
                (void)lock_release(system, group, NULL); /* the client asks again */
        answer->status = r < 0 ? 503 : r > 0 ? 423 : 200;
        answer->kind = r < 0                   ? "store_unavailable"
                       : r == LOCK_BUSY        ? "lock_held"
                       : r == LOCK_NO_MAJORITY ? "no_majority"
                                               : NULL;
        if (r == 0)
                (void)error_set(&answer->text, 0, "the reboot lock is %s", take ? "taken" : "released");
}

void fleetlock_handle(System *system, const FleetlockRequest *request, FleetlockAnswer *ret) {
        json_auto_t *body = json_loadb(request->body.data, request->body.length, 0, NULL);
        bool take = slice_equals(request->path, slice_from("/v1/pre-reboot"));
        const char *id, *group;

        if (!take && !slice_equals(request->path, slice_from("/v1/steady-state")))
                *ret = (FleetlockAnswer){404, "unknown_path", {"the paths are /v1/pre-reboot and /v1/steady-state"}};
        else if (!slice_equals(request->method, slice_from("POST")))
                *ret = (FleetlockAnswer){405, "wrong_method", {"the method must be POST"}};
        else if (request->origin.length > 0)
                *ret = (FleetlockAnswer){403, "browser", {"web pages may not use the reboot lock"}};
        else if (!slice_equals(request->protocol, slice_from("true")))
                *ret = (FleetlockAnswer){400, "missing_header", {"the header \"fleet-lock-protocol: true\" is needed"}};
        else if (json_unpack(body, "{s:{s:s,s:s}}", "client_params", "id", &id, "group", &group) < 0 || !*id ||
                 !is_group(group))
                *ret = (FleetlockAnswer){
                        400,
                        "invalid_body",
                        {"client_params needs an id, and a group of up to 64 letters, digits, dots and dashes"}};
        else
                carry_out(system, take, str_equals(group, "default") ? "" : group, ret);
}
