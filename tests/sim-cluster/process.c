/*
 * Processes: commands, keepers, errands and requests to a port. The rules wait for each call, so every process has a stack of its
 * own, and one of them runs until it sleeps.
 *
 * A process that is killed is not thrown away, as it owns memory. It runs to its end at once, on a clock of its own, while all its
 * calls fail without effect.
 */
#include <sys/mman.h>
#include <ucontext.h>

#include "world.h"

#if defined(__SANITIZE_ADDRESS__)
#define HAS_ASAN 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define HAS_ASAN 1
#endif
#endif
#ifdef HAS_ASAN
#include <sanitizer/common_interface_defs.h>
#endif

enum { PROCESSES_MAX = 128, STACK_BYTES = 1 << 20, GUARD_BYTES = 1 << 16, DEAD_CALLS_MAX = 1000000 };

typedef struct Fiber {
        ucontext_t context;
        const void *stack;
        size_t stack_size;
} Fiber;

static Process processes[PROCESSES_MAX];
static Fiber fibers[PROCESSES_MAX], scheduler;
static size_t slots_used;

/* AddressSanitizer must be told which stack is in use. */
static void fiber_arrive(void *saved) {
#ifdef HAS_ASAN
        __sanitizer_finish_switch_fiber(saved, world.current ? &scheduler.stack : NULL,
                                        world.current ? &scheduler.stack_size : NULL);
#else
        (void)saved;
#endif
}

/* Not swapcontext(), about which AddressSanitizer warns in every run. */
static void fiber_switch(Fiber *from, Fiber *to) {
        volatile bool is_back = false;
        void *volatile saved = NULL;

        (void)getcontext(&from->context);
        if (is_back) {
                fiber_arrive(saved);
                return;
        }
        is_back = true;
#ifdef HAS_ASAN
        __sanitizer_start_switch_fiber((void **)(uintptr_t)&saved, to->stack, to->stack_size);
#endif
        (void)setcontext(&to->context);
        abort();
}

/* A fiber serves one slot for ever. */
static void fiber_main(void) {
        Process *process = world.current;

        fiber_arrive(NULL);
        for (;;) {
                process->run(process);
                process_unlock(process);
                string_list_deinit(&process->knocks);
                process->host = NULL;
                fiber_switch(&fibers[process - processes], &scheduler);
        }
}

static void fiber_init(Fiber *fiber) {
        char *stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);

        if (stack == MAP_FAILED || mprotect(stack, GUARD_BYTES, PROT_NONE) < 0)
                abort();
        fiber->stack = fiber->context.uc_stack.ss_sp = stack;
        fiber->stack_size = STACK_BYTES;
        (void)getcontext(&fiber->context);
        fiber->context.uc_stack = (stack_t){.ss_sp = (void *)(uintptr_t)fiber->stack, .ss_size = STACK_BYTES};
        makecontext(&fiber->context, fiber_main, 0);
}

Process *process_start(Host *host, const char *name, void (*run)(Process *process), void *argument) {
        size_t slot = 0;

        while (slot < slots_used && processes[slot].host)
                slot++;
        assert(slot < PROCESSES_MAX);
        if (slot == slots_used)
                fiber_init(&fibers[slots_used++]);
        processes[slot] = (Process){.host = host, .name = name, .run = run, .argument = argument, .wakes = world.now};
        return &processes[slot];
}

void process_kill(Process *process) {
        if (!process || process->is_dead)
                return;
        process->is_dead = true;
        process->wakes = world.now;
        process->listener_count = 0;
        process_unlock(process);
}

void processes_kill(const Host *host) {
        for (size_t i = 0; i < slots_used; i++)
                if (processes[i].host == host)
                        process_kill(&processes[i]);
}

void processes_run_until(Usec end) {
        assert(!world.current);
        for (;;) {
                Process *next = NULL;

                for (size_t i = 0; i < slots_used; i++)
                        if (processes[i].host && processes[i].wakes <= end &&
                            (!next || processes[i].wakes < next->wakes))
                                next = &processes[i];
                if (!next)
                        break;
                world.now = max_of(world.now, next->wakes);
                world.current = next;
                fiber_switch(&scheduler, &fibers[next - processes]);
                world.current = NULL;
        }
        world.now = max_of(world.now, end);
}

void processes_end(void) {
        processes_run_until(world.now);
        for (size_t i = 0; i < slots_used; i++)
                assert(!processes[i].host);
}

Process *process_find_listener(const Host *host, const char *address, uint16_t port) {
        for (Process *process = processes; process < processes + slots_used; process++)
                for (size_t i = 0; process->host == host && i < process->listener_count; i++)
                        if (process->listeners[i].port == port && (!address || !process->listeners[i].address ||
                                                                   str_equals(process->listeners[i].address, address)))
                                return process;
        return NULL;
}

bool process_lock(Process *process) {
        while (process->host->lock && !process->is_dead)
                system_sleep(process, TICK / 5);
        if (process->is_dead)
                return false;
        process->host->lock = process;
        return true;
}

void process_unlock(Process *process) {
        if (process->host->lock == process)
                process->host->lock = NULL;
}

/* ---- faults of calls ---- */

bool call_fails(Process *process, Error *error) {
        if (!process->is_dead)
                return false;
        process->dead_calls++;
        assert(process->dead_calls < DEAD_CALLS_MAX); /* the rules have a loop without a time limit */
        (void)error_set(error, -EIO, "the process was killed");
        return true;
}

static bool is_command(const Process *process) {
        return process->order && process->argument == process->order;
}

bool change_fails(Process *process, Error *error) {
        Order *order = process->order;

        if (!process->is_dead && is_command(process) && ++order->outcome.changes == order->interrupt_at) {
                tell("%s: the command is interrupted", process->host->name);
                order->outcome.was_interrupted = true;
                process_kill(process);
                if (order->reboots)
                        host_power_off(process->host);
        }
        return call_fails(process, error);
}

bool answer_is_lost(Process *process, Error *error) {
        Order *order = process->order;

        if (!order || order->outcome.has_lost_answer || order->lose_answer_at == 0 ||
            order->outcome.changes < order->lose_answer_at)
                return false;
        order->outcome.has_lost_answer = true;
        tell("%s %s: an answer is lost", process->host->name, process->name);
        system_sleep(process, SECONDS(5));
        (void)error_set(error, -ETIMEDOUT, "no answer in time");
        return true;
}

void process_touch(Process *process, Touch touch) {
        struct Outcome *outcome = process->order ? &process->order->outcome : NULL;

        if (!outcome)
                return;
        for (Touch *earlier = outcome->touches; earlier < outcome->touches + outcome->touch_count; earlier++)
                if (earlier->kind == touch.kind && earlier->host == touch.host &&
                    str_equals(earlier->name, touch.name)) {
                        earlier->after = touch.after;
                        return;
                }
        assert(outcome->touch_count < TOUCHES_MAX);
        touch.name = text("%s", touch.name);
        outcome->touches[outcome->touch_count++] = touch;
}

/* ---- time, chance and the user ---- */

Usec system_now(System *system) {
        return system->is_dead ? system->wakes : world.now;
}

void system_sleep(System *system, Usec time) {
        assert(system == world.current);
        if (call_fails(system, NULL)) {
                system->wakes += time;
                return;
        }
        system->wakes = world.now + time;
        fiber_switch(&fibers[system - processes], &scheduler);
}

void system_random(System *system, void *bytes, size_t length) {
        (void)system;
        for (size_t i = 0; i < length; i++)
                ((uint8_t *)bytes)[i] = (uint8_t)random_u64(&world.random);
}

void system_say(System *system, const char *format, ...) {
        char line[2 * ERROR_TEXT_MAX];
        va_list arguments;

        if (system->is_dead)
                return;
        va_start(arguments, format);
        (void)vsnprintf(line, sizeof(line), format, arguments);
        va_end(arguments);
        tell("%s %s says: %s", system->host->name, system->name, line);
        if (is_command(system))
                system->order->outcome.said = text("%s%s\n", system->order->outcome.said, line);
}

/* The administrator is a script, whose answers the checks take as consent to a loss. */
int system_propose(System *system, const SystemPlan *plan, Error *error) {
        (void)system;
        (void)plan;
        (void)error;
        return SYSTEM_NO_PERSON;
}

int system_confirm(System *system, const char *facts, Error *error) {
        if (call_fails(system, error))
                return -ECANCELED;
        assert(is_command(system));
        world.counts[COUNT_QUESTIONS]++;
        system_say(system, "%s Go on? %s", facts, system->order->says_yes ? "Yes" : "No");
        system->order->outcome.has_agreed = system->order->says_yes;
        return system->order->says_yes ? 0 : error_set(error, -ECANCELED, "nothing was changed");
}
