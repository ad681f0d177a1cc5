/* Which pushes lose something by accident, and which only look like that. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "app/deploy-key/loss.h"
#include "app/deploy-key/test-sides.h"
#include "base/encode.h"
#include "base/text.h"

#define WEB(keys) "services: {web: {image: i, " keys "}}"
#define ENV "\n== .env\nP=mine"
#define USES WEB("environment: ['X=${P:-changeme}']")
#define OPTIONAL(keys) WEB(keys "env_file: [{path: a.env, required: false}, {path: b.env, required: false}]")
#define OVERRIDE "\n== compose.override.yaml\n"

typedef struct Case {
        InputsAuthor author;
        const char *running, *pushed;
        const char *refusal; /* a part of it; NULL: the push may go on */
} Case;

static json_t *bundle_of(const Side *side, const Service *service) {
        _cleanup_free_ char *text = json_dumps(json_object_get(side->containers, service->name), 0);
        _cleanup_buffer_ Buffer data = BUFFER_INIT;

        assert_int_equal(encode_base64(&data, BASE64_STANDARD, text, strlen(text)), 0);
        return json_pack("[{s:s, s:s}]", "path", "container.json", "data", text_of(&data));
}

static void put_into_words(KeyRefusals *refusals, Buffer *to) {
        _cleanup_string_list_ StringList lines = {0};

        assert_int_equal(key_refusals_word(refusals, "", &lines), 0);
        for (size_t i = 0; i < lines.length; i++)
                assert_int_equal(buffer_printf(to, "%s\n", lines.items[i]), 0);
}

/* It compares the first service of each side. */
static void expect(Case one) {
        _cleanup_side_ Side running = {0}, pushed = {0};
        json_auto_t *old = NULL, *new = NULL;
        Slice archive = slice_from(one.pushed);
        const ComposeDisk disk = {read_bundle, &archive};
        Application app = {.name = "shop"};
        LossCheck check = {&app, .input = {&pushed.project, &disk, .look = look_by_name}, .archive = "/project"};
        _cleanup_key_refusals_ KeyRefusals refusals = {0};
        _cleanup_buffer_ Buffer said = BUFFER_INIT;
        Error error = ERROR_NONE;

        check.refusals = &refusals;
        if (side_draft(slice_from(one.running), &running, &error) < 0 || side_draft(archive, &pushed, &error) < 0)
                fail_msg("%s", error.text);
        check.granted = app.current = running.draft.version;
        check.wanted = pushed.draft.version;
        version_foreach (one.author == INPUTS_UNKNOWN ? NULL : app.current, service)
                assert_int_equal(loss_note_inputs(&running.project, &app.head.options, one.author, service), 0);
        old = bundle_of(&running, app.current->services[0]);
        new = bundle_of(&pushed, check.wanted->services[0]);
        assert_int_equal(loss_check_service(&check, (AppSide){app.current->services[0], old},
                                            (AppSide){check.wanted->services[0], new}),
                         0);
        assert_int_equal(loss_check_version(&check), 0);
        put_into_words(&refusals, &said);
        if (one.refusal ? !strstr(text_of(&said), one.refusal) : key_refusals_exist(&refusals))
                fail_msg("%s\n---\n%s\ngot \"%s\"", one.running, one.pushed, text_of(&said));
}

static void test_a_missing_variable_is_found_in_any_setting(_unused_ void **state) {
        static const char *const projects[] = {
                USES,
                WEB("environment: [P]"),
                WEB("environment: {P: }"),
                WEB("environment: {X: 'db://${P}@db'}"),
                WEB("environment: {X: '${P:+on}'}"),
                WEB("environment: {X: '${SET:+${P-x}}'}"),
                WEB("command: 'run ${P}'"),
                WEB("user: '${P}'"),
                WEB("labels: ['a=${P}']"),
                WEB("healthcheck: {test: 'x ${P}'}"),
                WEB("env_file: a.env") "\n== a.env\nX=${P}",
                WEB("extends: {file: b.yaml, service: web}") "\n== b.yaml\n" USES,
                "include: [b.yaml]\n== b.yaml\n" USES,
                WEB("env_file: [{path: .env, required: false}]"),
        };

        for (size_t i = 0; i < ARRAY_SIZE(projects); i++) {
                _cleanup_free_ char *whole = str_printf("%s" ENV, projects[i]),
                                    *edited = str_printf("%s" ENV "2", projects[i]);

                for (InputsAuthor author = INPUTS_UNKNOWN; author <= INPUTS_OF_KEY; author++) {
                        expect((Case){author, whole, projects[i], "faering app env set shop"});
                        expect((Case){author, whole, edited, NULL});
                        expect((Case){author, projects[i], projects[i], NULL});
                }
        }
}

static void test_edits_are_told_from_losses(_unused_ void **state) {
        static const Case cases[] = {
                {INPUTS_OF_PERSON, USES, WEB("environment: ['X=${P:-other}']"), NULL},
                {INPUTS_OF_PERSON, USES ENV, WEB("environment: [X=other]"), NULL},
                {INPUTS_OF_PERSON, USES ENV, WEB("user: a, environment: ['X=${P:-mine}']"), NULL},
                {INPUTS_OF_PERSON, WEB("dns_search: '${P:-mine}'") ENV, WEB("user: a, dns_search: '${P:-mine}'"), NULL},
                {INPUTS_OF_PERSON, WEB("dns_search: '${P:-x}'") ENV, WEB("dns_search: '${P:-x}'"), "lacks: P."},
                {INPUTS_OF_PERSON, USES ENV, USES "\n== .env\nTAG=1", "lacks: P."},
                {INPUTS_OF_KEY, USES ENV, USES "\n== .env\nTAG=1", NULL},
                {INPUTS_OF_PERSON, USES ENV, "services: {app: {image: i, environment: [X=$P]}}", "app would lose"},
                {INPUTS_OF_PERSON, USES ENV, USES, "shop --if-missing --env-file .env\""},
                {INPUTS_OF_PERSON, OPTIONAL("") "\n== b.env\nX=b", OPTIONAL(""), "--if-missing --env-file b.env\""},
                {INPUTS_OF_PERSON, OPTIONAL("") "\n== a.env\nX=a\n== b.env\nY=b", OPTIONAL(""), "lacks: X."},
                {INPUTS_OF_PERSON, OPTIONAL("") "\n== a.env\nX=a\n== b.env\nY=b", OPTIONAL(""), "lacks: Y."},
                {INPUTS_OF_PERSON, OPTIONAL("user: $P, ") ENV "\n== a.env\nX=a" OVERRIDE WEB("hostname: a"),
                 OPTIONAL("user: $P, "), "these are 3 refusals"},
                {INPUTS_OF_PERSON, WEB("user: $P, env_file: [{path: .env, required: false}]") ENV,
                 WEB("user: $P, env_file: [{path: .env, required: false}]"), "lacks: P. Nothing was changed"},
                {INPUTS_UNKNOWN, WEB("user: a"), USES, NULL},
                {INPUTS_UNKNOWN, WEB("environment: [X=a]"), WEB("environment: [X=PA$SWORD]"),
                 "lacks: a variable in X."},
                {INPUTS_OF_PERSON, OPTIONAL("environment: [X=a], "), OPTIONAL(""), NULL},
                {INPUTS_OF_PERSON, OPTIONAL("") "\n== a.env\nX=a\n== b.env\nX=b", OPTIONAL("") "\n== a.env\nX=a",
                 "lacks: X."},
                {INPUTS_OF_PERSON, OPTIONAL("") "\n== a.env\nX=a", OPTIONAL("") "\n== a.env\nY=a", NULL},
                {INPUTS_OF_PERSON, OPTIONAL("") "\n== a.env\nX=a",
                 OPTIONAL("") "\n== a.env\nY=a\n== .gitignore\n*.env\r\n", "lacks: X."},
                {INPUTS_OF_PERSON, OPTIONAL("") "\n== a.env\nX=a",
                 OPTIONAL("") "\n== a.env\nY=a\n== .gitignore\n*.env\n!/a.env", NULL},
                {INPUTS_OF_PERSON, OPTIONAL("") "\n== a.env\nX=a", WEB(""), NULL},
                {INPUTS_OF_PERSON, WEB("") OVERRIDE WEB("user: a"), WEB(""), "compose.override.yaml"},
                {INPUTS_OF_PERSON, WEB("") OVERRIDE "services: {x: {image: i}}", WEB(""), "x was deployed with"},
                {INPUTS_OF_PERSON, WEB("") OVERRIDE WEB("user: a"), WEB("user: a"), NULL},
                {INPUTS_OF_KEY, WEB("") OVERRIDE WEB("user: a"), WEB(""), NULL},
        };

        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                expect(cases[i]);
}

#define TWO(keys) "services: {a: {image: i, volumes: [/a]}, b: {image: i, volumes: [/b], " keys "}}"

static void test_an_option_for_copies_does_not_end_by_accident(_unused_ void **state) {
        _cleanup_side_ Side running = {0}, pushed = {0};
        char hourly[] = "1h";
        Application app = {.name = "shop", .head.options.copies[COPY_KEY_EVERY].value = hourly};
        _cleanup_key_refusals_ KeyRefusals refusals = {0};
        Error error = ERROR_NONE;

        assert_int_equal(side_draft(slice_from(TWO("")), &running, &error), 0);
        assert_int_equal(side_draft(slice_from(TWO("x-faering: {copy_every: 1min}")), &pushed, &error), 0);
        app.current = running.draft.version;
        assert_int_equal(loss_check_version(&(LossCheck){&app, .wanted = app.current, .refusals = &refusals}), 0);
        assert_int_equal(refusals.length, 0);
        assert_int_equal(loss_check_version(&(LossCheck){&app, .wanted = pushed.draft.version, .refusals = &refusals}),
                         0);
        assert_int_equal(refusals.length, 1);
        assert_non_null(strstr(refusals.items[0]->text, "a would lose the option --copy-every"));
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_missing_variable_is_found_in_any_setting),
                cmocka_unit_test(test_edits_are_told_from_losses),
                cmocka_unit_test(test_an_option_for_copies_does_not_end_by_accident),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
