#include "cli/containers/ports.h"

#include "base/json.h"

typedef struct PortRange {
        const char *address, *protocol; /* address "": not published */
        int first, last, outside;
} PortRange;

static int compare_ranges(const void *one, const void *other) {
        const PortRange *a = one, *b = other;

        if (a->first != b->first)
                return a->first - b->first;
        return strcmp(a->address, b->address) ?: (a->outside - b->outside) ?: strcmp(a->protocol, b->protocol);
}

static bool is_translated(const PortRange *range) {
        return range->address[0] && range->outside != range->first;
}

static void append_numbers(int first, int more, Buffer *to) {
        (void)buffer_printf(to, "%d", first);
        if (more > 0)
                (void)buffer_printf(to, "-%d", first + more);
}

static void append_range(const PortRange *range, Buffer *to) {
        if (buffer_length(to) > 0)
                (void)buffer_append_string(to, ", ");
        if (range->address[0]) {
                (void)buffer_printf(to, strchr(range->address, ':') ? "[%s]:" : "%s:", range->address);
                append_numbers(range->outside, range->last - range->first, to);
                (void)buffer_append_string(to, "->");
        }
        append_numbers(range->first, range->last - range->first, to);
        (void)buffer_printf(to, "/%s", range->protocol);
}

/* `open` has one unfinished range for each address and protocol. A range is printed when a gap ends it. */
static void extend_range(PortRange *open, size_t *n_open, const PortRange *port, Buffer *to) {
        for (size_t i = 0; i < *n_open; i++) {
                if (!str_equals(open[i].address, port->address) || !str_equals(open[i].protocol, port->protocol))
                        continue;
                if (open[i].last + 1 != port->first) {
                        append_range(&open[i], to);
                        open[i] = *port;
                }
                open[i].last = port->first;
                return;
        }
        open[(*n_open)++] = *port;
}

void containers_format_ports(const json_t *ports, Buffer *to) {
        const size_t n = json_array_size(ports);
        _cleanup_free_ PortRange *all = calloc(n + 1, sizeof(*all)), *open = calloc(n + 1, sizeof(*open));
        size_t n_open = 0;

        if (!all || !open)
                return;
        for (size_t i = 0; i < n; i++) {
                const json_t *port = json_array_get(ports, i);
                const uint16_t inside = (uint16_t)json_int(port, "PrivatePort");
                const uint16_t outside = (uint16_t)json_int(port, "PublicPort");

                all[i] = (PortRange){json_text(port, "IP"), json_text(port, "Type"), inside, inside, outside};
        }
        qsort(all, n, sizeof(*all), compare_ranges);
        for (size_t i = 0; i < n; i++)
                if (!is_translated(&all[i]))
                        extend_range(open, &n_open, &all[i], to);
        for (size_t i = 0; i < n_open; i++)
                append_range(&open[i], to);
        for (size_t i = 0; i < n; i++)
                if (is_translated(&all[i]))
                        append_range(&all[i], to);
}
