/* How many arguments a synopsis allows, and how a mistake is worded. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cli/test-capture.h"
#include "cli/verb.h"

enum { WORDS_MAX = 8, ANY = WORDS_MAX - 1, OLD_EXIT = 77 };

static Capture out, err;

/* Exits with 100 plus the number of arguments if the command line is accepted. */
static int run(void *group, VerbCall *call) {
        bool force = false;
        const Option options[] = {{"force", 'f', OPTION_SWITCH, NULL, NULL, "do it", &force, NULL}, {0}};

        (void)group;
        return verb_read(call, options) ? 100 + (int)call->arguments.length : call->exit_code;
}

static int type(const char *synopsis, VerbFlags flags, const char *line, VerbCall call) {
        const Verb verb = {"go", synopsis, "go there", run, "go home", flags};
        _cleanup_free_ char *copy = str_printf("go %s", line);
        char *argv[WORDS_MAX + 1] = {0}, *rest;
        int code;

        assert_non_null(copy);
        for (char *word = strtok_r(copy, " ", &rest); word; word = strtok_r(NULL, " ", &rest))
                argv[call.argc++] = word;
        call.verb = &verb;
        call.program = "faering x";
        call.argv = argv;
        capture_begin(&out, stdout);
        capture_begin(&err, stderr);
        code = verb_run(call, NULL);
        (void)capture_end(&err);
        (void)capture_end(&out);
        return code;
}

static void test_the_synopsis_gives_the_numbers(void **state) {
        static const struct {
                const char *synopsis;
                VerbFlags flags;
                int least, most;
        } cases[] = {
                {"", 0, 0, 0},
                {"NAME|ID", 0, 1, 1},
                {"APP [FROM [TO]]", 0, 1, 3},
                {"APP [SERVICE…]", 0, 1, ANY},
                {"HOST RANGE...|none", 0, 2, ANY},
                {"NAME [USER@]HOST", 0, 2, 2},
                {"NAME[:PASSWORD]", 0, 1, 1},
                {"[N | MACHINE…]", 0, 0, ANY},
                {"FILE|- [NAME]", 0, 1, 2},
                {"KEY -- COMMAND", 0, 2, ANY},
                {"APP SERVICE [-- COMMAND…]", 0, 2, ANY},
                {"VOLUME --to TIME", 0, 1, 1},
                {"ROLE --path PATH --read|--write", 0, 1, 1},
                {"CONTAINER [OPTIONS OF PS]", VERB_PASSES_REST, 1, ANY},
                {"CONTAINER", VERB_TAKES_ONE_MORE, 1, 2},
                {"NAME", VERB_IGNORES_SURPLUS, 1, ANY},
        };
        static const char words[] = "a b c d e f g ";

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
                for (int given = 0; given <= ANY; given++)
                        assert_int_equal(type(cases[i].synopsis, cases[i].flags, words + (size_t)(ANY - given) * 2,
                                              (VerbCall){0}),
                                         given >= cases[i].least && given <= cases[i].most ? 100 + given : CLI_USAGE);
}

static void test_a_mistake_is_named_and_the_form_is_shown(void **state) {
        (void)state;
        (void)type("APP SERVICE -- COMMAND…", 0, "shop", (VerbCall){0});
        assert_string_equal(err.text, "faering x: go: missing SERVICE COMMAND…\n"
                                      "Usage: faering x go [OPTIONS] APP SERVICE -- COMMAND…\n"
                                      "Example: faering x go home\n");
        (void)type("", 0, "a b", (VerbCall){.hint = "Try less."});
        assert_string_equal(err.text, "faering x: go: too many arguments: it takes 0, and got 2\n"
                                      "Usage: faering x go [OPTIONS]\n"
                                      "Example: faering x go home\n"
                                      "Try less.\n");
        assert_string_equal(out.text, "");
}

static void test_an_ignored_argument_gets_a_warning(void **state) {
        (void)state;
        (void)type("[NAME]", VERB_IGNORES_SURPLUS, "a b", (VerbCall){0});
        assert_string_equal(err.text, "faering x: go: warning: it takes 1 of the 2 arguments, and ignores the rest\n");
}

static int refuse(const VerbCall *call) {
        (void)call;
        return OLD_EXIT;
}

static void test_an_old_program_keeps_its_words(void **state) {
        const VerbCall old = {.refuse_as_old = refuse};

        (void)state;
        assert_int_equal(type("NAME", 0, "", old), OLD_EXIT);
        assert_string_equal(err.text, "");
        assert_int_equal(type("NAME", VERB_IGNORES_SURPLUS, "a b", old), 102);
        assert_string_equal(err.text, "");
}

static void test_options_come_before_the_count(void **state) {
        (void)state;
        assert_int_equal(type("NAME", 0, "--help", (VerbCall){0}), CLI_OK);
        assert_true(str_starts_with(out.text, "Usage: faering x go [OPTIONS] NAME\n"));
        assert_int_equal(type("NAME", 0, "a --other", (VerbCall){0}), CLI_USAGE);
        assert_non_null(strstr(err.text, "--other"));
        assert_int_equal(type("NAME", 0, "a -f", (VerbCall){0}), 101);
        assert_int_equal(type("NAME", VERB_PASSES_REST, "-f a --help", (VerbCall){0}), 102);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_synopsis_gives_the_numbers),
                cmocka_unit_test(test_a_mistake_is_named_and_the_form_is_shown),
                cmocka_unit_test(test_an_ignored_argument_gets_a_warning),
                cmocka_unit_test(test_an_old_program_keeps_its_words),
                cmocka_unit_test(test_options_come_before_the_count),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
