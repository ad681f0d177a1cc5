/* What the report makes of the machines' trials of ports. The texts of JSON have single quotes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/json.h"
#include "monitoring/status/report.h"

#define SIDE(address, public) "'sides':[{'address':'" address "','public':" public ",'passing':[443],'closed':[]}]"
#define KNOCK(result) "{'address':'203.0.113.1','port':443,'result':'" result "'}"
#define CONTROL(result) "{'address':'203.0.113.1','port':49154,'control':true,'result':'" result "'}"
#define TARGET "'a':{" SIDE("203.0.113.1", "true") "}"
#define WITNESS(id, public, knocks) ",'" id "':{" SIDE("192.0.2.9", public) ",'knocks':[" knocks "]}"

/* The only sentence about machine "a", or "". The caller frees it. */
static char *judge(const char *state, const char *ports) {
        _cleanup_free_ char *text =
                str_printf("{'fleet':{'machines':[{'id':'a','hostname':'m1'}]},'entrance':{'machines':"
                           "[{'id':'a','state':'%s'},{'state':'serving'}]},'ports':{%s}}",
                           state, ports);
        json_auto_t *facts = NULL, *sentences = NULL;

        for (char *quote = strchr(text, '\''); quote; quote = strchr(quote, '\''))
                *quote = '"';
        facts = json_loads(text, 0, NULL);
        assert_non_null(facts);
        sentences = report_list_obstacles(facts);
        assert_true(json_array_size(sentences) <= 1);
        assert_int_equal(report_finds_closed_port(facts), json_array_size(sentences));
        return strdup(json_item(sentences, 0));
}

static void test_only_a_witness_that_reaches_the_machine_counts(void **state) {
        static const struct {
                const char *state, *ports;
                bool is_reported;
        } cases[] = {
                {"serving", TARGET WITNESS("b", "false", CONTROL("open") "," KNOCK("silent")), true},
                {"serving", TARGET WITNESS("b", "true", CONTROL("silent") "," KNOCK("silent")), false},
                {"serving", TARGET WITNESS("b", "true", KNOCK("silent")), true},
                {"serving", TARGET WITNESS("b", "false", KNOCK("silent")), false},
                {"serving", TARGET WITNESS("b", "true", KNOCK("untried")), false},
                {"serving", TARGET WITNESS("b", "true", KNOCK("refused")), true},
                {"serving",
                 "'a':{'sides':[{'address':'203.0.113.1','passing':[443],'unused':[443]}]}" WITNESS("b", "true",
                                                                                                    KNOCK("refused")),
                 false},
                {"starting", TARGET WITNESS("b", "true", KNOCK("refused")), false},
                {"displaced", TARGET WITNESS("b", "true", KNOCK("silent")), false},
                {"serving", TARGET WITNESS("b", "true", KNOCK("silent")) WITNESS("c", "true", KNOCK("open")), false},
                {"serving", TARGET WITNESS("b", "true", KNOCK("open")) ",'':{'knocks':[" KNOCK("silent") "]}", true},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *sentence = judge(cases[i].state, cases[i].ports);

                assert_int_equal(*sentence != '\0', cases[i].is_reported);
        }
}

static void test_each_firewall_has_its_command(void **state) {
        static const char *const cases[][2] = {
                {"{'tool':'ufw'}", "Run \"ufw allow 80,443/tcp\" on m1."},
                {"{'tool':'firewalld'}",
                 "\"firewall-cmd --permanent --add-port=80/tcp --add-port=443/tcp && firewall-cmd --reload\""},
                {"{'tool':'firewalld','zones':{'10.0.0.1':'internal','203.0.113.1':'work'}}",
                 "\"firewall-cmd --permanent --zone=work --add-port=80/tcp"},
                {"{'tool':'nft','family':'inet','table':'a b','chain':'in'}",
                 "\"nft insert rule inet 'a b' in tcp dport '{ 80, 443 }' accept\""},
                {"{'tool':'ip6tables','family':'ip6'}", "Open the TCP ports 80, 443 there."},
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
                _cleanup_free_ char *ports = str_printf(
                        "'a':{'sides':[{'address':'203.0.113.1','closed':[80,443]}],'firewalls':[%s]}", cases[i][0]);
                _cleanup_free_ char *sentence = judge("serving", ports);

                assert_non_null(strstr(sentence, cases[i][1]));
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_only_a_witness_that_reaches_the_machine_counts),
                cmocka_unit_test(test_each_firewall_has_its_command),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
