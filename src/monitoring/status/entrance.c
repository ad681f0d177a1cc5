/* The entrance's part of the report: machines that cannot run it, and certificates that need attention. */
#include "base/json.h"
#include "base/shell-word.h"
#include "base/text.h"
#include "base/time-text.h"
#include "fleet/entrance/rules/host.h"
#include "fleet/entrance/rules/settings.h"
#include "monitoring/status/amounts.h"
#include "monitoring/status/judge.h"

/* The owner of a route is a unit or an application, whose name has no dot. */
static void advise_other_port(const json_t *entrance, const char *host, Buffer *to) {
        const char *owner = json_text(json_find(json_object_get(entrance, "routes"), "host", host), "owner");

        if (*owner && !strchr(owner, '.'))
                (void)buffer_printf(to,
                                    "take the port back with \"faering deploy --name %s --unpublish %s\" in the "
                                    "project's folder, and ",
                                    shell_word(owner).text, host);
        (void)buffer_append_string(to, "publish another port");
}

static void judge_ports(Judge *judge, const json_t *entrance, const json_t *machine) {
        const char *name = json_text(machine, "name");
        const json_t *port;
        size_t i;

        json_array_foreach (json_object_get(machine, "takenPorts"), i, port) {
                _cleanup_free_ char *host = str_printf(":%lld", (long long)json_integer_value(port));
                const char *unit = host ? json_text(json_object_get(machine, "sshdPorts"), host) : "";
                _cleanup_buffer_ Buffer other = BUFFER_INIT;

                advise_other_port(entrance, host ?: "", &other);
                if (*unit) {
                        judge_add_problem(judge, PROBLEM_ENTRANCE, name,
                                          str_printf("%s does not answer at the published port %s, since sshd is set "
                                                     "to listen there.",
                                                     name, host + 1),
                                          str_printf("Move sshd, or %s. If that machine needs no "
                                                     "sshd, mask its unit %s.",
                                                     text_of(&other), unit));
                        continue;
                }
                judge_add_problem(judge, PROBLEM_ENTRANCE, name,
                                  str_printf("%s does not answer at the published port %lld, since another program has "
                                             "it or a unit reserves it.",
                                             name, (long long)json_integer_value(port)),
                                  str_printf("\"ss -ltnp\" there names a program that listens. Free the port, or %s.",
                                             text_of(&other)));
        }
}

static void judge_redirects(Judge *judge, const json_t *entrance) {
        const json_t *target;
        const char *host;

        json_object_foreach (json_object_get(json_object_get(entrance, "settings"), "redirects"), host, target) {
                const char *owner = json_text(json_find(json_object_get(entrance, "routes"), "host", host), "owner");

                if (*owner)
                        judge_add_note(judge, "%s is not redirected to %s, since %s publishes it.", host,
                                       json_as_text(target), owner);
        }
}

static void judge_machines(Judge *judge, const json_t *entrance) {
        const char *chosen = json_text(json_object_get(entrance, "settings"), "machines");
        size_t i, working = 0, failed = 0, stopped = 0;
        const json_t *machine;

        json_array_foreach (json_object_get(entrance, "machines"), i, machine) {
                const char *state = json_text(machine, "state"), *name = json_text(machine, "name");

                working += str_equals(state, "serving") || str_equals(state, "starting");
                stopped += str_equals(state, "stopped");
                failed += str_equals(state, "failed");
                if (str_equals(state, "failed"))
                        judge_add_problem(
                                judge, PROBLEM_ENTRANCE, name,
                                str_printf("The entrance has a problem on %s: %s.", name, json_text(machine, "why")),
                                strdup("It tries again by itself. To run it only on other machines, use "
                                       "\"faering entrance set --machines\"."));
        }
        /* Without any of these, the unit is only about to be made. */
        if (working + failed > 0 || (i == 0 && !*chosen))
                return;
        judge_add_problem(judge, PROBLEM_ENTRANCE, "", strdup("Names are published, but no machine runs the entrance."),
                          stopped > 0 ? strdup("\"faering fleet start " ENTRANCE_UNIT "\" starts it.")
                          : i > 0     ? strdup("Free the ports 80 and 443 on a machine.")
                                      : str_printf("Give a machine the metadata %s, or run \"faering entrance set "
                                                       "--machines all\".",
                                                   chosen));
}

static void judge_dates(Judge *judge, const char *host, const json_t *certificate) {
        const char *problem = json_text(certificate, "problem");
        const json_int_t begins = json_int(certificate, "begins");
        const bool is_own = str_equals(json_text(certificate, "source"), "own");

        if (begins > 0)
                judge_add_problem(
                        judge, PROBLEM_CERTIFICATE, host,
                        str_printf("%s: %s. It begins at %s.", host, problem, time_text_utc(begins, "%F %R UTC").text),
                        strdup(is_own ? "Check the voters' clocks. If they are right, add another one with "
                                        "\"faering entrance add-cert\", or remove it."
                                      : "Check the voters' clocks. If they are right, it is replaced."));
        else
                judge_add_problem(
                        judge, PROBLEM_CERTIFICATE, host, str_printf("%s: %s.", host, problem),
                        strdup(json_flag(certificate, "unsigned")
                                       ? "It is signed again. If this lasts, check the voters' clocks."
                                       : "Add a newer one with \"faering entrance add-cert\", or remove it."));
}

static void judge_certificate(Judge *judge, const char *host, const json_t *certificate) {
        const json_int_t now = json_int(judge->facts, "now");
        const json_int_t pause = json_int(certificate, "retry") - now;
        const json_int_t left = json_int(certificate, "expires") - now;
        const char *problem = json_text(certificate, "problem");

        if (!*problem)
                return;
        if (json_flag(certificate, "needsDNS")) {
                judge_add_problem(
                        judge, PROBLEM_CERTIFICATE, host,
                        str_printf("Nothing is ordered for %s, since a CA issues a wildcard only by DNS.", host),
                        strdup("Name your DNS provider with \"faering entrance dns\", or use \"faering entrance "
                               "add-cert\"."));
                return;
        }
        if (json_flag(certificate, "held")) {
                judge_add_problem(judge, PROBLEM_CERTIFICATE, host, str_printf("%s: %s.", host, problem),
                                  str_printf("Go back with \"faering entrance acme\", or use the new one with "
                                             "\"faering entrance renew %s --replace-trusted\".",
                                             shell_word(host).text));
                return;
        }
        if (!str_equals(json_text(certificate, "order"), "failed")) {
                judge_dates(judge, host, certificate);
                return;
        }
        judge_add_problem(
                judge, PROBLEM_CERTIFICATE, host,
                str_equals(json_text(certificate, "source"), "acme")
                        ? str_printf("The certificate of %s expires in %s, and cannot be renewed: %s.", host,
                                     amount_of_seconds((uint64_t)max_of(left, (json_int_t)0)).text, problem)
                        : str_printf("The order of a certificate for %s has failed: %s.", host, problem),
                json_flag(certificate, "waits")
                        ? str_printf("The next attempt is in %s.",
                                     amount_of_seconds((uint64_t)max_of(pause, (json_int_t)0)).text)
                        : str_printf("The next attempt is in %s. \"faering entrance renew %s\" tries at once.",
                                     amount_of_seconds((uint64_t)max_of(pause, (json_int_t)0)).text,
                                     shell_word(host).text));
}

void judge_entrance_outage(Judge *judge) {
        const json_t *entrance = json_object_get(judge->facts, "entrance");

        if (*json_text(entrance, "problem"))
                judge_add_problem(judge, PROBLEM_ENTRANCE, "",
                                  str_printf("The entrance does not work: %s.", json_text(entrance, "problem")),
                                  strdup(""));
        else
                judge_machines(judge, entrance);
}

void judge_entrance(Judge *judge) {
        const json_t *entrance = json_object_get(judge->facts, "entrance"), *certificate, *machine;
        json_t *certificates = json_object_get(entrance, "certificates");
        size_t acme = 0, own = 0, due = 0, public = 0, i;
        const char *host;

        if (json_object_size(certificates) == 0 && json_array_size(json_object_get(entrance, "routes")) == 0)
                return;
        judge_entrance_outage(judge);
        if (*json_text(entrance, "problem"))
                return;
        json_array_foreach (json_object_get(entrance, "machines"), i, machine) {
                judge_ports(judge, entrance, machine);
                if (str_equals(json_text(machine, "state"), "displaced"))
                        judge_add_note(judge, "%s does not answer for published names: %s.", json_text(machine, "name"),
                                       json_text(machine, "why"));
        }
        judge_redirects(judge, entrance);
        if (json_object_size(certificates) == 0) /* only TCP ports are published */
                return;
        json_object_foreach (certificates, host, certificate) {
                const char *source = json_text(certificate, "source");

                judge_certificate(judge, host, certificate);
                acme += str_equals(source, "acme");
                own += str_equals(source, "own");
                due += str_equals(json_text(certificate, "order"), "due");
                public += str_equals(source, "local") && entrance_host_is_public(host);
        }
        judge_add_note(judge,
                       "Certificates of published names: %zu by ACME, %zu own, %zu of the local CA%s. \"faering "
                       "entrance list\" shows each.",
                       acme, own, json_object_size(certificates) - acme - own,
                       due > 0 ? "; an order is under way" : "");
        if (public > 0 && !json_object_get(json_object_get(entrance, "settings"), "acme"))
                judge_add_note(judge,
                               "Browsers warn of the local CA. \"faering entrance acme\" orders from Let's Encrypt.");
}
