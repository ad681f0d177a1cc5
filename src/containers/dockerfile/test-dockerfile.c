#include "containers/dockerfile/dockerfile.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/buffer.h"
#include "base/random.h"

/* "RUN[from=a](x)(y)" for each instruction, documents as "{name:text}". */
static char *describe(const Dockerfile *dockerfile) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;

        for (size_t i = 0; i < dockerfile->length; i++) {
                const Instruction *one = &dockerfile->instructions[i];

                (void)buffer_printf(&text, "%s%u:%s%s", i ? "|" : "", one->line, instruction_name(one->kind),
                                    one->is_list ? "*" : "");
                for (size_t k = 0; k < one->flags.length; k++)
                        (void)buffer_printf(&text, "[%s]", one->flags.items[k]);
                for (size_t k = 0; k < one->arguments.length; k++)
                        (void)buffer_printf(&text, "(%s)", one->arguments.items[k]);
                for (size_t k = 0; k < one->n_documents; k++)
                        (void)buffer_printf(&text, "{%s%s:%s}", one->documents[k].name,
                                            one->documents[k].expands ? "$" : "", one->documents[k].text);
        }
        return buffer_steal_string(&text, NULL);
}

static void check(const char *text, const char *wanted) {
        _cleanup_dockerfile_ Dockerfile dockerfile = {0};
        _cleanup_free_ char *got = NULL;
        Error error = ERROR_NONE;

        if (dockerfile_parse(slice_from(text), &dockerfile, &error) < 0) {
                assert_string_equal(error.text, wanted);
                return;
        }
        got = describe(&dockerfile);
        assert_string_equal(got, wanted);
}

static void test_lines(void **state) {
        (void)state;
        check("FROM a\n", "1:FROM(a)");
        check("\xef\xbb\xbf"
              "FROM a\r\nRUN b \\\r\n c\r\n",
              "1:FROM(a)|2:RUN(b  c)");
        check("# comment\n\nfrom a AS b\n  run x \\\n# in between\n\n  y\nUSER z",
              "3:FROM(a)(AS)(b)|4:RUN(x   y)|8:USER(z)");
        check("FROM a\nRUN echo \\\\\nRUN b", "1:FROM(a)|2:RUN(echo \\\\)|3:RUN(b)");
        check("# escape=`\nFROM a\nRUN b `\nc\\\nRUN d", "2:FROM(a)|3:RUN(b c\\)|5:RUN(d)");
        check("# syntax=docker/dockerfile:1\n# Escape = `\nFROM a\nRUN b`\nc", "3:FROM(a)|4:RUN(bc)");
        check("FROM a\n# escape=`\nRUN b`\n", "1:FROM(a)|3:RUN(b`)");
}

static void test_arguments(void **state) {
        (void)state;
        check("FROM --platform=linux/amd64 a", "1:FROM[platform=linux/amd64](a)");
        check("COPY --from=a --chown=\"1:1\" x  y /z/", "1:COPY[from=a][chown=1:1](x)(y)(/z/)");
        check("COPY [\"a b\", \"c\"]", "1:COPY*(a b)(c)");
        check("CMD [\"a\", \"b c\"]", "1:CMD*(a)(b c)");
        check("CMD [a, b]", "1:CMD([a, b])");
        check("CMD []", "1:CMD*");
        check("ENV a=1 b=\"x y\" c=x\\ y", "1:ENV(a)(1)(b)(\"x y\")(c)(x\\ y)");
        check("ENV a  b c", "1:ENV(a)(b c)");
        check("ARG a=1 b", "1:ARG(a=1)(b)");
        check("HEALTHCHECK --interval=5s CMD curl -f x", "1:HEALTHCHECK[interval=5s](CMD)(curl -f x)");
        check("HEALTHCHECK cmd [\"a\"]", "1:HEALTHCHECK*(cmd)(a)");
        check("ONBUILD COPY . /x", "1:ONBUILD(COPY . /x)");
}

static void test_here_documents(void **state) {
        (void)state;
        check("RUN <<EOF\na\n  b\nEOF\nUSER x", "1:RUN(<<EOF){EOF$:a\n  b\n}|5:USER(x)");
        check("COPY <<-'A' <<B /d/\n\tx\n\tA\ny\nB\n", "1:COPY(<<-'A')(<<B)(/d/){A:x\n}{B$:y\n}");
        check("RUN cat <<A && echo $((1<<2))\nx\nA", "1:RUN(cat <<A && echo $((1<<2))){A$:x\n}");
        check("RUN echo \"<<A\"\nUSER x", "1:RUN(echo \"<<A\")|2:USER(x)");
        check("ONBUILD RUN <<A\nx\nA\nUSER x", "1:ONBUILD(RUN <<A\nx\nA){A$:x\n}|4:USER(x)");
        check("RUN <<EOF\na", "dockerfile parse error on line 1: unterminated heredoc");
}

static void test_errors_name_the_line(void **state) {
        (void)state;
        check("FROM busybox\nNOSUCH x\n", "dockerfile parse error on line 2: unknown instruction: NOSUCH");
        check("FROM a b", "dockerfile parse error on line 1: FROM requires either one or three arguments");
        check("COPY a",
              "dockerfile parse error on line 1: COPY requires at least two arguments, but only one was provided. "
              "Destination could not be determined");
        check("COPY --nosuch=1 a b", "dockerfile parse error on line 1: unknown flag: --nosuch");
        check("USER a\nENV a", "dockerfile parse error on line 2: ENV must have two arguments");
        check("# escape=x\nFROM a", "dockerfile parse error on line 1: invalid ESCAPE 'x'. Must be ` or \\");
        check("ONBUILD ONBUILD RUN x",
              "dockerfile parse error on line 1: Chaining ONBUILD via `ONBUILD ONBUILD` isn't allowed");
        check("CMD [\"a\", 1]", "dockerfile parse error on line 1: when using JSON array syntax, arrays must be "
                                "comprised of strings only");
}

/* Property: an instruction means the same wherever its lines are broken. */
static void test_broken_lines_mean_the_same(void **state) {
        static const char text[] = "RUN --network=none apt-get install -y a b && rm -r /x";
        Random random;

        (void)state;
        random_seed(&random, 1);
        for (size_t round = 0; round < 300; round++) {
                _cleanup_buffer_ Buffer broken = BUFFER_INIT;

                for (size_t i = 0; i < sizeof(text) - 1; i++) {
                        (void)buffer_append_byte(&broken, text[i]);
                        if (random_chance(&random, 1, 6))
                                (void)buffer_append_string(&broken,
                                                           random_chance(&random, 1, 2) ? "\\\n" : "\\ \t\r\n# x\n");
                }
                check(buffer_string(&broken), "1:RUN[network=none](apt-get install -y a b && rm -r /x)");
        }
}

static void test_a_fault_is_located(void **state) {
        _cleanup_dockerfile_ Dockerfile dockerfile = {0};
        unsigned line = 0;

        (void)state;
        assert_true(dockerfile_parse_or_locate(slice_from("FROM a\nNOSUCH \\\nx\n"), &dockerfile, &line, NULL) < 0);
        assert_int_equal(line, 2);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_lines),
                cmocka_unit_test(test_arguments),
                cmocka_unit_test(test_here_documents),
                cmocka_unit_test(test_errors_name_the_line),
                cmocka_unit_test(test_broken_lines_mean_the_same),
                cmocka_unit_test(test_a_fault_is_located),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
