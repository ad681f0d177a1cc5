/*
 * ufw and firewalld say whether they are on. Other rules are read, and count only if they can stop a new connection from any
 * address. So no advice puts an "accept" in front of the bans of fail2ban.
 */
#include "fleet/api/firewalls.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>

#include "base/json.h"
#include "base/text.h"
#include "os/file.h"
#include "os/run-program.h"

#define OWN_TABLE "faering" /* the container engine's first. The names of its others begin so, too */

enum { PROGRAM_SECONDS = 2, OUTPUT_MAX = 4 << 20 };

static bool has_words(Slice line, const char *words) {
        return line.length > 0 && memmem(line.data, line.length, words, strlen(words));
}

bool firewalls_iptables_may_close(Slice rules) {
        Slice line;

        while (rules.length > 0 && slice_split(&rules, '\n', &line)) {
                if (slice_equals(line, slice_from("-P INPUT DROP")) || slice_equals(line, slice_from("-P OUTPUT DROP")))
                        return true;
                if (has_words(line, " -s ") || has_words(line, " --match-set ") || has_words(line, " INVALID "))
                        continue;
                if (has_words(line, " -j DROP") || has_words(line, " -j REJECT"))
                        return true;
        }
        return false;
}

static bool is_about_some_senders(const json_t *statement) {
        const json_t *match = json_object_get(statement, "match"), *left = json_object_get(match, "left");

        return str_equals(json_text(json_object_get(left, "payload"), "field"), "saddr") ||
               str_equals(json_text(match, "right"), "invalid");
}

static bool rule_may_close(const json_t *rule) {
        static const char *const verdicts[] = {"drop", "reject", "jump", "goto"};
        const json_t *statement;
        size_t i;

        json_array_foreach (json_object_get(rule, "expr"), i, statement) {
                if (is_about_some_senders(statement))
                        return false;
                for (size_t k = 0; k < ARRAY_SIZE(verdicts); k++)
                        if (json_object_get(statement, verdicts[k]))
                                return true;
        }
        return false;
}

bool firewalls_chain_may_close(const json_t *listing) {
        const json_t *entry;
        size_t i;

        json_array_foreach (listing, i, entry)
                if (str_equals(json_text(json_object_get(entry, "chain"), "policy"), "drop") ||
                    rule_may_close(json_object_get(entry, "rule")))
                        return true;
        return false;
}

static Slice first_word(Slice line) {
        const char *blank = line.length > 0 ? memchr(line.data, ' ', line.length) : NULL;

        return blank ? (Slice){line.data, (size_t)(blank - line.data)} : line;
}

Slice firewalls_find_zone(Slice zones, const char *link) {
        Slice line, zone = slice_from("");

        while (zones.length > 0 && slice_split(&zones, '\n', &line)) {
                const Slice word = first_word(line);

                if (word.length > 0) /* firewalld 2 adds " (default)" */
                        zone = word;
                else if (has_words(line, " interfaces: ") && slice_find_word(line, ' ', slice_from(link)) >= 0)
                        return zone;
        }
        return slice_from("");
}

/* ---- this machine ---- */

static bool ask(const char *const *argv, Buffer *to) {
        to->limit = OUTPUT_MAX;
        return run_program_with(&(RunProgram){.argv = argv, .out = -1, .seconds = PROGRAM_SECONDS}, to, NULL) >= 0;
}

static json_t *ask_nft(const char *command) {
        _cleanup_buffer_ Buffer said = BUFFER_INIT;
        json_auto_t *root = NULL;

        if (ask((const char *[]){"nft", "--json", "--terse", command, NULL}, &said))
                root = json_loads(text_of(&said), 0, NULL);
        return json_incref(json_object_get(root, "nftables"));
}

static bool has_ufw(void) {
        _cleanup_buffer_ Buffer settings = BUFFER_INIT;

        return file_read("/etc/ufw/ufw.conf", FILE_SMALL_MAX, &settings, NULL) >= 0 &&
               slice_find_word(buffer_text(&settings), '\n', slice_from("ENABLED=yes")) >= 0;
}

static bool has_firewalld(void) {
        _cleanup_buffer_ Buffer said = BUFFER_INIT;

        return run_program_is_there("firewall-cmd") &&
               ask((const char *[]){"systemctl", "is-active", "firewalld.service", NULL}, &said);
}

static bool has_iptables(const char *program, const char *chain) {
        _cleanup_buffer_ Buffer said = BUFFER_INIT;

        return ask((const char *[]){program, "-S", chain, NULL}, &said) &&
               firewalls_iptables_may_close(buffer_text(&said));
}

static int add_tool(json_t *found, const char *tool, const char *family) {
        return json_array_append_new(found, json_pack("{s:s, s:s}", "tool", tool, "family", family)) < 0 ? -ENOMEM : 0;
}

static bool is_among(const char *words, const char *word) {
        return slice_find_word(slice_from(words), ' ', slice_from(word)) >= 0;
}

/* ufw and iptables keep their rules in the tables "ip filter" and "ip6 filter". */
static bool belongs_to_a_tool(const json_t *found, const json_t *chain) {
        const char *table = json_text(chain, "table"), *family = json_text(chain, "family");

        if (str_starts_with(table, OWN_TABLE "-") || (str_equals(table, OWN_TABLE) && str_equals(family, "ip")) ||
            str_starts_with(table, "firewalld"))
                return true;
        if (!str_equals(table, "filter") || !is_among("INPUT OUTPUT", json_text(chain, "name")))
                return false;
        return json_find(found, "tool", "ufw") ||
               json_find(found, "tool", str_equals(family, "ip6") ? "ip6tables" : "iptables");
}

static int add_chain(json_t *found, const json_t *chain) {
        const char *family = json_text(chain, "family"), *table = json_text(chain, "table");
        const char *name = json_text(chain, "name");
        _cleanup_free_ char *command = NULL;
        json_auto_t *listing = NULL;
        json_t *row;

        if (!str_equals(json_text(chain, "type"), "filter") || belongs_to_a_tool(found, chain))
                return 0;
        command = str_printf("list chain %s %s %s", family, table, name);
        if (!command)
                return -ENOMEM;
        listing = ask_nft(command);
        if (!firewalls_chain_may_close(listing))
                return 0;
        row = json_pack("{s:s, s:s, s:s, s:s}", "tool", "nft", "family", family, "table", table, "chain", name);
        return json_array_append_new(found, row) < 0 ? -ENOMEM : 0;
}

static int add_ufw(json_t *found) {
        _cleanup_buffer_ Buffer rules = BUFFER_INIT;
        json_t *row;

        (void)ask((const char *[]){"iptables", "-S", "ufw-user-input", NULL}, &rules);
        row = json_pack("{s:s, s:s, s:b, s:b}", "tool", "ufw", "family", "inet", "denies",
                        firewalls_iptables_may_close(buffer_text(&rules)), "limits",
                        has_words(buffer_text(&rules), " -j ufw-user-limit"));
        return json_array_append_new(found, row) < 0 ? -ENOMEM : 0;
}

static bool write_address(const struct sockaddr *address, char ret[static INET6_ADDRSTRLEN]) {
        if (address && address->sa_family == AF_INET)
                return inet_ntop(AF_INET, &((const struct sockaddr_in *)address)->sin_addr, ret, INET6_ADDRSTRLEN);
        if (address && address->sa_family == AF_INET6)
                return inet_ntop(AF_INET6, &((const struct sockaddr_in6 *)address)->sin6_addr, ret, INET6_ADDRSTRLEN);
        return false;
}

/* Maps this machine's addresses to the zones of their links. It stays empty if firewalld does not answer. */
static json_t *list_zones(void) {
        _cleanup_buffer_ Buffer said = BUFFER_INIT;
        json_t *zones = json_object();
        struct ifaddrs *all;

        if (!ask((const char *[]){"firewall-cmd", "--get-active-zones", NULL}, &said) || getifaddrs(&all) < 0)
                return zones;
        for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
                const Slice zone = firewalls_find_zone(buffer_text(&said), one->ifa_name);
                char address[INET6_ADDRSTRLEN];

                if (zone.length > 0 && write_address(one->ifa_addr, address))
                        (void)json_object_set_new(zones, address, json_stringn(zone.data, zone.length));
        }
        freeifaddrs(all);
        return zones;
}

static int add_firewalld(json_t *found) {
        json_t *row = json_pack("{s:s, s:s, s:o}", "tool", "firewalld", "family", "inet", "zones", list_zones());

        return json_array_append_new(found, row) < 0 ? -ENOMEM : 0;
}

static int add_tools(json_t *found) {
        if (has_ufw())
                return add_ufw(found);
        if (has_firewalld())
                return add_firewalld(found);
        if (has_iptables("iptables", "INPUT") && add_tool(found, "iptables", "ip") < 0)
                return -ENOMEM;
        return has_iptables("ip6tables", "INPUT") ? add_tool(found, "ip6tables", "ip6") : 0;
}

static int add_chains(json_t *found, const char *families, const char *hooks) {
        json_auto_t *chains = ask_nft("list chains");
        const json_t *entry;
        size_t i;

        json_array_foreach (chains, i, entry) {
                const json_t *chain = json_object_get(entry, "chain");

                if (is_among(families, json_text(chain, "family")) && is_among(hooks, json_text(chain, "hook")) &&
                    add_chain(found, chain) < 0)
                        return -ENOMEM;
        }
        return 0;
}

json_t *firewalls_list(void) {
        json_auto_t *found = json_array();

        if (add_tools(found) < 0 || add_chains(found, "ip ip6 inet", "input prerouting") < 0)
                return NULL;
        return take_ptr(found);
}

/* ufw has a policy to drop for both "deny outgoing" and "reject outgoing". */
json_t *firewalls_list_outgoing(void) {
        json_auto_t *found = json_array();

        if (has_iptables("iptables", "OUTPUT") && add_tool(found, has_ufw() ? "ufw" : "iptables", "ip") < 0)
                return NULL;
        if (json_array_size(found) == 0 && has_ufw())
                return take_ptr(found); /* its chains have jumps, which would count */
        return add_chains(found, "ip inet", "output") < 0 ? NULL : take_ptr(found);
}
