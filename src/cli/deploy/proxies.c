/*
 * The entrance connects from its machine's own address in the cluster network, which is the first of one of its blocks.
 * Blocks fill the lower half of the range. So that half covers each machine that will ever join, and is one CIDR, which
 * fits the settings of applications whatever their separator is.
 */
#include "cli/deploy/proxies.h"

#include "app/draft/recording.h"
#include "base/json.h"

#define VARIABLE "FAERING_PROXIES"

enum { PREFIX_MAX = 31 };

static int ask_range(DeployProxies *proxies) {
        const App app = app_of_group(proxies->group, "");
        _cleanup_json_answer_ JsonAnswer answer = {0};
        const int code = app_request(&app, "GET", NULL, &answer, "/faering/v1/network");
        Slice rest = slice_from(json_text(answer.json, "range")), first;
        uint64_t prefix;

        if (code != 0)
                return code;
        if (!slice_split(&rest, '/', &first) || str_parse_u64(rest, PREFIX_MAX, &prefix) < 0)
                return ui_fail(app.ui, "FAERING_PROXIES has no value, since this cluster has no cluster network. "
                                       "Upgrade its machines, or set the variable yourself");
        (void)snprintf(proxies->range, sizeof(proxies->range), "%.*s/%u", (int)first.length, first.data,
                       (unsigned)prefix + 1);
        return 0;
}

const char *deploy_proxies_supply(void *userdata, Slice name) {
        DeployProxies *proxies = userdata;

        if (!slice_equals(name, slice_from(VARIABLE)))
                return NULL;
        if (!proxies->group)
                return "PROXIES";
        if (!*proxies->range && proxies->code == 0)
                proxies->code = ask_range(proxies);
        return proxies->range;
}

int deploy_proxies_note(const DeployProxies *proxies, json_t *recording) {
        return *proxies->range ? recording_note_supplied(recording, slice_from(VARIABLE), proxies->range) : 0;
}
