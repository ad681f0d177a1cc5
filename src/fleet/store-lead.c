/* The store answers at once if it does not lead, so fleet need not know who does. */
#include "fleet/store-lead.h"

#include "base/encode.h"
#include "fleet/registry/illness.h"
#include "net/url.h"
#include "store/client/http-storeclient.h"

#define PAUSE (3 * USEC_PER_SEC)

/* A store that has ended, or is of an older release, has no lead to give. The next request follows in any case. */
static void on_answer(_unused_ HttpCall *call, _unused_ int r, _unused_ const Error *failure) {
}

static void ask(const StoreLead *lead, const char *target) {
        static const HttpCallOps ops = {.done = on_answer};
        const HttpCallSpec spec = {.url = lead->own,
                                   .method = "POST",
                                   .target = target,
                                   .headers = http_storeclient_credentials(lead->client),
                                   .connect_timeout = PAUSE,
                                   .head_timeout = PAUSE,
                                   .idle_timeout = PAUSE};
        HttpCall *call;

        (void)http_client_call(lead->http, &spec, &ops, NULL, &call);
}

void store_lead_run(StoreLead *lead, Usec now) {
        const RegistryMachine *self = registry_machine(lead->registry, lead->machine);
        _cleanup_buffer_ Buffer target = BUFFER_INIT;
        const char *separator = "/faering/v1/hand-over?to=";

        if (now < lead->not_before || lead->own->scheme != URL_UNIX ||
            !registry_gives_up(lead->registry, self, DUTY_LEAD))
                return;
        lead->not_before = now + PAUSE;
        map_foreach (registry_machines(lead->registry), entry) {
                const RegistryMachine *other = entry->value;

                if (!registry_is_refuge(lead->registry, other, self, DUTY_LEAD))
                        continue;
                (void)buffer_append_string(&target, separator);
                (void)url_encode(&target, URL_SEGMENT, slice_from(other->record.address));
                separator = ",";
        }
        if (buffer_string(&target))
                ask(lead, buffer_string(&target));
}
