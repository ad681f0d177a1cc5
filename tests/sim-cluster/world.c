/* Virtual time, chance, memory and the story of one seed. */
#include "world.h"

#include "base/siphash.h"

enum { CHUNK_BYTES = 1 << 20, ALIGNMENT = 16, STEPS_MIN = 6, STEPS_MORE = 20 };

typedef struct Chunk {
        struct Chunk *next;
        size_t used;
        _Alignas(ALIGNMENT) char bytes[CHUNK_BYTES];
} Chunk;

World world;
static Chunk *chunks;

void *world_alloc(size_t size) {
        size = (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
        assert(size <= CHUNK_BYTES);
        if (!chunks || chunks->used + size > CHUNK_BYTES) {
                Chunk *chunk = malloc(sizeof(*chunk));

                assert(chunk);
                chunk->next = chunks;
                chunk->used = 0;
                chunks = chunk;
        }
        chunks->used += size;
        return memset(chunks->bytes + chunks->used - size, 0, size);
}

static _printf_(1, 0) const char *format_text(const char *format, va_list arguments) {
        _cleanup_buffer_ Buffer made = BUFFER_INIT;
        const char *string;

        (void)buffer_vprintf(&made, format, arguments);
        string = buffer_string(&made);
        assert(string);
        return memcpy(world_alloc(buffer_length(&made) + 1), string, buffer_length(&made));
}

const char *text(const char *format, ...) {
        const char *made;
        va_list arguments;

        va_start(arguments, format);
        made = format_text(format, arguments);
        va_end(arguments);
        return made;
}

unsigned draw(size_t bound) {
        return (unsigned)random_below(&world.random, bound);
}

bool chance(unsigned percent) {
        return random_chance(&world.random, percent, 100);
}

void tell(const char *format, ...) {
        const char *line;
        va_list arguments;

        if (world.failed)
                return;
        va_start(arguments, format);
        line = text("%8.1f %s", (double)world.now / USEC_PER_SEC, format_text(format, arguments));
        va_end(arguments);
        world.story[world.told++ % STORY_LINES] = line;
        world.digest = siphash24(line, strlen(line), (SipKey){world.digest, 0});
        if (world.verbose)
                (void)puts(line);
}

void violate(const char *format, ...) {
        va_list arguments;

        if (world.failed)
                return;
        va_start(arguments, format);
        (void)vsnprintf(world.violation, sizeof(world.violation), format, arguments);
        va_end(arguments);
        tell("VIOLATION: %s", world.violation);
        world.failed = true;
}

void world_pass(Usec time) {
        const Usec end = world.now + time;

        while (world.next_tick <= end && !world.failed) {
                processes_run_until(world.next_tick);
                world.next_tick += TICK;
                stores_tick();
                hosts_foreach (host) {
                        proxy_tick(host);
                        fleet_tick(host);
                }
                check_tick();
        }
        processes_run_until(end);
}

void world_run(uint64_t seed, bool verbose) {
        bool has_faults;

        while (chunks) {
                Chunk *next = chunks->next;

                free(chunks);
                chunks = next;
        }
        world = (World){.verbose = verbose, .now = SECONDS(1), .next_tick = SECONDS(1)};
        random_seed(&world.random, seed);
        world.uses_ipv6 = chance(15);
        world.host_count = chance(10) ? 1 + draw(2) : 3 + draw(HOSTS_MAX - 2);
        has_faults = chance(90);
        hosts_foreach (host) {
                host->name = text("m%d", (int)(host - world.hosts) + 1);
                host->address = address_new(0);
                host_install(host);
                host_power_on(host);
        }
        administrator_found();
        for (unsigned steps = STEPS_MIN + draw(STEPS_MORE); steps > 0 && !world.failed; steps--) {
                if (has_faults && chance(35))
                        fault_step();
                else
                        administrator_step();
                check_step();
        }
        if (!world.failed)
                world_end();
        hosts_foreach (host)
                host_power_off(host);
        processes_end();
}
