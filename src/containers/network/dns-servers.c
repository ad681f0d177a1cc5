/* Reads resolv.conf, and combines it with what a container was given. */
#include "containers/network/dns-servers.h"

#include <arpa/inet.h>
#include <stdio.h>

enum { TIMEOUT = 5, TIMEOUT_MAX = 30, ATTEMPTS = 2, ATTEMPTS_MAX = 5 }; /* glibc's */

static bool is_blank(char c) {
        return c == ' ' || c == '\t' || c == '\r';
}

/* Cuts the next word off a line. It is empty at the line's end, and at a comment. */
static Slice next_word(Slice *line) {
        Slice word;

        *line = slice_trim(*line);
        word = (Slice){line->data, 0};
        while (word.length < line->length && !is_blank(word.data[word.length]) && word.data[word.length] != '#' &&
               word.data[word.length] != ';')
                word.length++;
        *line = (Slice){line->data + word.length, line->length - word.length};
        return word;
}

/* Cuts lines off `text` up to one that begins with `keyword`, and gives the rest of that line. */
static bool next_line(Slice *text, const char *keyword, Slice *ret_rest) {
        while (text->length > 0 && slice_split(text, '\n', ret_rest))
                if (slice_equals(next_word(ret_rest), slice_from(keyword)))
                        return true;
        return false;
}

/* glibc, too, passes over what is no address. An IPv6 address may name its link: "fe80::1%eth0". */
static void add_server(DnsServers *servers, Slice address) {
        char text[DNS_SERVER_TEXT];
        struct in6_addr bytes;

        if (servers->count == DNS_SERVERS_MAX || address.length == 0 || address.length >= sizeof(text))
                return;
        (void)snprintf(text, sizeof(text), "%.*s", (int)address.length, address.data);
        if (strchr(text, ':'))
                text[strcspn(text, "%")] = '\0';
        if (inet_pton(strchr(text, ':') ? AF_INET6 : AF_INET, text, &bytes) == 1)
                (void)snprintf(servers->addresses[servers->count++], DNS_SERVER_TEXT, "%.*s", (int)address.length,
                               address.data);
}

static int add_words(Slice line, StringList *words) {
        for (Slice word = next_word(&line); word.length > 0; word = next_word(&line)) {
                int r = string_list_add_slice(words, word);

                if (r < 0)
                        return r;
        }
        return 0;
}

int dns_options_choose(const DnsWishes *wishes, StringList *options) {
        Slice rest = wishes->host_resolv, line;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < wishes->options->length; i++)
                r = add_words(slice_from(wishes->options->items[i]), options);
        while (r >= 0 && wishes->options->length == 0 && next_line(&rest, "options", &line))
                r = add_words(line, options);
        if (r < 0)
                return r;
        for (size_t i = 0; i < options->length; i++)
                if (str_starts_with(options->items[i], "ndots:"))
                        return 0;
        /* "db" is asked as it is, before the search domains are tried */
        return string_list_add(options, "ndots:0");
}

/* The last one counts. */
static unsigned find_number(const StringList *options, const char *prefix, unsigned otherwise, unsigned max) {
        uint64_t number = otherwise;

        for (size_t i = 0; i < options->length; i++)
                if (str_starts_with(options->items[i], prefix))
                        (void)str_parse_u64(slice_from(options->items[i] + strlen(prefix)), UINT32_MAX, &number);
        return max_of(min_of((unsigned)number, max), 1U);
}

int dns_servers_choose(const DnsWishes *wishes, DnsServers *ret) {
        _cleanup_string_list_ StringList options = {0};
        DnsServers servers = {.from_inside = wishes->servers->length > 0};
        Slice rest = wishes->host_resolv, line;
        int r = dns_options_choose(wishes, &options);

        if (r < 0)
                return r;
        servers.timeout = find_number(&options, "timeout:", TIMEOUT, TIMEOUT_MAX);
        servers.attempts = find_number(&options, "attempts:", ATTEMPTS, ATTEMPTS_MAX);
        for (size_t i = 0; i < wishes->servers->length; i++)
                if (!str_equals(wishes->servers->items[i], RESOLVER_ADDRESS)) /* it would ask itself for ever */
                        add_server(&servers, slice_from(wishes->servers->items[i]));
        /* From internal networks nothing gets out, questions included. */
        while (!servers.from_inside && wishes->has_way_out && next_line(&rest, "nameserver", &line))
                add_server(&servers, next_word(&line));
        *ret = servers;
        return 0;
}

/* The container's own library gives up after `timeout`, so the second server needs a part of that time. With the
 * defaults this is Docker's 4 seconds. */
unsigned dns_servers_step_msec(const DnsServers *servers) {
        return servers->timeout * 800;
}

unsigned dns_servers_patience_msec(const DnsServers *servers) {
        return servers->timeout * 1000 * servers->attempts * (unsigned)servers->count;
}
