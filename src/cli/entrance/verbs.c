/* The table of `faering entrance`. */
#include "cli/entrance/verbs.h"

const Verb entrance_verbs[] = {
        {"list", "", "list the published names, their instances and their certificates", entrance_verb_list, "list", 0},
        {"show", "", "show the entrance's machines, settings and supplied certificates", entrance_verb_show, "show", 0},
        {"logs", "[HOST]", "show the errors that visitors have got, and the access log", entrance_verb_logs,
         "logs shop.example.org -f", 0},
        {"set", "", "choose its machines, trust load balancers, or log all requests", entrance_verb_set,
         "set --machines entrance=yes", 0},
        {"address", "add|list|remove [ADDRESS]", "keep an IP address on a machine whose entrance answers",
         entrance_verb_address, "address add 192.168.1.50", 0},
        {"acme", "[URL|none]", "order certificates from an ACME server (default: Let's Encrypt)", entrance_verb_acme,
         "acme https://ca.example.org/directory --root root.pem", 0},
        {"dns", "DOMAIN PROVIDER|none", "order a domain's certificates by DNS, with wildcards and without port 80",
         entrance_verb_dns, "dns example.org cloudflare --env-file dns.env", 0},
        {"renew", "HOST", "order a name's certificate now, and wait for it", entrance_verb_renew,
         "renew shop.example.org", 0},
        {"add-cert", "CHAIN [KEY]", "use a certificate that you supply for all names that it covers",
         entrance_verb_add_cert, "add-cert fullchain.pem key.pem", 0},
        {"remove-cert", "NAME", "remove a certificate that you supplied, by its first host name",
         entrance_verb_remove_cert, "remove-cert '*.example.org'", 0},
        {"local-ca", "", "print the local CA's certificate, for browsers to trust", entrance_verb_local_ca,
         "local-ca > faering.crt", 0},
        {"redirect", "HOST TARGET|none", "send the visitors of one name to another", entrance_verb_redirect,
         "redirect www.example.org example.org", 0},
        {"limit", "HOST RANGE...|none", "open a name only to these addresses", entrance_verb_limit,
         "limit admin.example.org 192.0.2.0/24", 0},
        {"password", "HOST USER", "protect a name with a password for this user", entrance_verb_password,
         "password admin.example.org ann", 0},
        {0},
};

int entrance_group_main(const char *program, int argc, char **argv) {
        return fleet_group_main_of(entrance_verbs,
                                   "Manages the entrance, where visitors reach published services by HTTPS.", program,
                                   argc, argv);
}
