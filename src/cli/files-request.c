/* What the verbs about sealed files share: their command lines, their requests and their listings. */
#include "cli/files-request.h"
#include "base/json.h"
#include "cli/listing.h"

int files_request(FleetGroup *group, const FilesRequest *request, JsonAnswer *ret) {
        return fleet_check(group, fleet_client_send_secret(&group->client, request, ret, &group->error));
}

int files_list(FleetGroup *group, const char *resource, const Column *columns, VerbCall *call) {
        _cleanup_json_answer_ JsonAnswer answer = {0};
        bool as_json = false, no_legend = false;
        const Option options[] = {VERB_LEGEND_OPTION(no_legend), VERB_FORM_OPTION(as_json), {0}};
        int code;
        json_t *items, *item;
        size_t i;

        if (!verb_read(call, options))
                return call->exit_code;
        code = files_request(group, &(FilesRequest){.method = "GET", .resource = resource}, &answer);
        if (code != 0)
                return code;
        items = json_object_get(answer.json, resource);
        if (as_json)
                return cli_print_json(items, JSON_COMPACT);
        json_array_foreach (items, i, item)
                if (*json_text(item, "problem"))
                        fleet_complain(group, "%s", json_text(item, "problem"));
        return listing_print(&(Listing){.columns = columns, .no_legend = no_legend}, items);
}
