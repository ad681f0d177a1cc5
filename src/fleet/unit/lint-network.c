/* Network= without a container that joins the network, and the other way round. */
#include <errno.h>

#include "fleet/unit/docker-call.h"
#include "fleet/unit/lint-internal.h"

typedef struct Joining {
        bool runs;                /* the unit runs a container */
        bool is_planned;          /* with --from, whose file chooses the network */
        const UnitOption *joined; /* the line with --network cluster:… */
} Joining;

static int read_call(void *userdata, const UnitOption *line, const StringList *words, const DockerCall *call) {
        Joining *joining = userdata;
        size_t at = call->arguments;
        DockerOption option;

        if ((!str_equals(call->verb, "run") && !str_equals(call->verb, "create")) ||
            !docker_call_is_executed(words, call))
                return 0;
        joining->runs = true;
        while (docker_call_next_option(words, call, &at, &option)) {
                joining->is_planned |= slice_equals(option.name, slice_from("--from"));
                if (slice_find_word(slice_from("--network --net"), ' ', option.name) >= 0 &&
                    strstr(option.value ?: "", "cluster:"))
                        joining->joined = line;
        }
        return 0;
}

int lint_network(const UnitFile *file, LintReport *report) {
        const UnitOption *key = unitfile_next(file, "X-Fleet", "Network", NULL)
                                        ?: unitfile_next(file, "X-Fleet", "InternalNetwork", NULL);
        Joining joining = {0};

        if (docker_calls_find(file, read_call, &joining) < 0)
                return -ENOMEM;
        if (!key && joining.joined)
                return lint_report_add(report, LINT_WARNING, joining.joined->name_at, strlen(joining.joined->name),
                                       "this container cannot join the cluster network, because [X-Fleet] has no "
                                       "Network=");
        if (!key || joining.joined || joining.is_planned)
                return 0;
        return lint_report_add(report, joining.runs ? LINT_WARNING : LINT_NOTE, key->name_at, strlen(key->name),
                               "%s= holds only for a container that is started with \"--network cluster:%%n\", and "
                               "this file starts none",
                               key->name);
}
