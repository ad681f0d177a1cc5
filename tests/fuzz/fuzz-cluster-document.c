/* The cluster network's document: no name gets into the rules. What follows a NUL is taken for the output of wg. */
#include <assert.h>

#include "containers/network/cluster-names.h"
#include "containers/network/cluster-rules.h"
#include "containers/network/wireguard-plan.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length);

static void check_rules(const ClusterDocument *document) {
        _cleanup_cluster_rules_ ClusterRules rules = {0}, again = {0};
        _cleanup_buffer_ Buffer change = BUFFER_INIT;

        if (cluster_rules_make(document, &rules) < 0 || cluster_rules_make(document, &again) < 0 ||
            cluster_rules_format_change(&rules, &again, &change) < 0)
                return;
        assert(buffer_length(&change) == 0);
        for (size_t i = 0; i < rules.elements.length; i++) {
                const char *element = strchr(rules.elements.items[i], ' ');

                assert(element && element[strspn(element, "0123456789abcdef.: goto own_one_of_ accept")] == '\0');
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t length) {
        _cleanup_(cluster_document_freep) ClusterDocument *document = NULL;
        _cleanup_string_list_ StringList arguments = {0};
        Slice rest = {(const char *)bytes, length}, text;

        if (!slice_split(&rest, '\0', &text) || cluster_document_parse(text, &document, NULL) < 0)
                return 0;
        check_rules(document);
        (void)wireguard_plan_peers(document, "M", rest, &arguments, &arguments);
        for (size_t i = 0; i < document->n_members; i++) {
                const ClusterAsker asker = {document, &document->members[i], &(StringList){0}};
                _cleanup_string_list_ StringList addresses = {0};

                assert(cluster_document_keeps(document, &document->members[i]));
                (void)cluster_names_resolve(&asker, "tasks.db.shop", &addresses);
                free(cluster_names_find(&asker, document->members[0].address));
        }
        return 0;
}
