#pragma once
/* For the tests of the cluster network: a sample document, and changed ones. JSON is written with ' for ". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "containers/network/cluster-document.h"

#define KEY_A "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAE="
#define KEY_B "BBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBBE="
#define KEY_OWN "CCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCE="
#define SAMPLE                                                                                                         \
        "{'format':1,'range':'10.210.0.0/16','port':2372,'mtu':1280,'blocks':['10.210.1.0/24'],"                       \
        "'peers':[{'name':'m2','key':'" KEY_A "','address':'192.0.2.2','blocks':['10.210.2.0/24','10.210.3.0/24']}],"  \
        "'members':[{'address':'10.210.1.2','networks':['shop','Back'],'unit':'web.service','names':['web']},"         \
        "{'address':'10.210.2.2','networks':['shop']},{'address':'10.210.2.3','networks':['blog']}],"                  \
        "'services':[{'address':'10.210.128.1','network':'shop','name':'db','instances':['10.210.2.2']},"              \
        "{'address':'10.210.128.2','network':'Back','name':'web','instances':[]},"                                     \
        "{'address':'10.210.128.3','network':'blog','name':'cache','instances':['10.210.2.3']}]}"

static inline json_t *test_json(const char *text) {
        _cleanup_free_ char *copy = strdup(text);
        json_t *json;

        for (char *at = copy; (at = strchr(at, '\''));)
                *at = '"';
        json = json_loads(copy, 0, NULL);
        assert_non_null(json);
        return json;
}

/* `changes` replace members of the sample. */
static inline int test_parse(const char *changes, ClusterDocument **ret, Error *error) {
        json_auto_t *json = test_json(SAMPLE);
        _cleanup_free_ char *text = NULL;

        assert_int_equal(json_object_update_new(json, test_json(changes)), 0);
        text = json_dumps(json, 0);
        return cluster_document_parse(slice_from(text), ret, error);
}

static inline ClusterDocument *test_document(const char *changes) {
        ClusterDocument *document = NULL;

        assert_int_equal(test_parse(changes, &document, NULL), 0);
        return document;
}
