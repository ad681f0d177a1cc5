/* Goes through a service's commands in the order in which they run, and notes which could have installed a program. */
#include "fleet/unit/programs.h"

#include <errno.h>

#include "fleet/unit/docker-call.h"
#include "units/file/exec-line.h"

typedef struct Walk {
        UnitPrograms *programs;
        Buffer earlier;   /* the words of those earlier commands that can create files */
        bool may_install; /* one of them can create files that it does not name */
        bool elsewhere;   /* the unit has its own root or search path */
} Walk;

void unit_programs_deinit(UnitPrograms *programs) {
        string_list_deinit(&programs->needed);
        string_list_deinit(&programs->spared);
}

static const char *base_name(const char *path) {
        return strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
}

static bool is_listed(const char *list, const char *word) {
        return slice_find_word(slice_from(list), ' ', slice_from(word)) >= 0;
}

static bool creates_no_program(const ExecCommand *command) {
        const StringList *words = &command->arguments;

        if (is_listed("docker podman", base_name(command->path)))
                return !string_list_contains(words, "cp") && !string_list_contains(words, "run");
        return is_listed(
                "[ chgrp chown echo etcdctl false kill logger mkdir modprobe rm rmdir sleep sysctl test touch true",
                base_name(command->path));
}

static bool may_be_installed(Walk *walk, const char *path) {
        const char *earlier = buffer_string(&walk->earlier) ?: "";

        /* Hardly any unit installs docker, and the one that does says so. */
        if (str_equals(base_name(path), "docker"))
                return strstr(earlier, "install") || (walk->may_install && strstr(earlier, "bin/docker"));
        return walk->may_install;
}

static int add_program(Walk *walk, const UnitOption *option, const char *path, bool optional) {
        UnitPrograms *programs = walk->programs;

        if (strpbrk(path, "%$") || string_list_contains(&programs->needed, path))
                return 0;
        if (optional || walk->elsewhere || may_be_installed(walk, path))
                return string_list_add(&programs->spared, path);
        if (programs->needed.length == UNIT_PROGRAMS_MAX)
                return 0;
        programs->options[programs->needed.length] = option;
        return string_list_add(&programs->needed, path);
}

static int read_line(Walk *walk, const UnitOption *option) {
        _cleanup_exec_command_list_ ExecCommandList commands = {0};
        _cleanup_buffer_ Buffer value = BUFFER_INIT;
        int r;

        if (unitfile_join_value(option->value, &value) < 0 || !buffer_string(&value))
                return -ENOMEM;
        r = exec_line_parse(buffer_slice(&value), NULL, &commands, NULL);
        if (r < 0)
                return r == -ENOMEM ? r : 0;
        for (size_t i = 0; i < commands.length; i++) {
                const ExecCommand *command = &commands.items[i];

                r = add_program(walk, option, command->path, command->ignore_failure);
                if (r < 0)
                        return r;
                if (creates_no_program(command))
                        continue;
                walk->may_install = true;
                for (size_t k = 0; k < command->arguments.length; k++)
                        (void)buffer_printf(&walk->earlier, " %s", command->arguments.items[k]);
        }
        return buffer_failed(&walk->earlier);
}

/* The shell of "sh -c 'exec docker run …'" is always there. */
static int read_call(void *userdata, const UnitOption *option, const StringList *words, const DockerCall *call) {
        const char *program = words->items[call->program];

        if (!str_equals(option->name, "ExecStart") || !str_equals(program, "docker") ||
            !docker_call_is_executed(words, call))
                return 0;
        return add_program(userdata, option, program, option->value[0] == '-');
}

/* An empty assignment drops the lines before it. */
static const UnitOption *first_in_force(const UnitFile *file, const char *key) {
        const UnitOption *reset = NULL;

        for (const UnitOption *option = NULL; (option = unitfile_next(file, "Service", key, option));)
                if (!*option->value)
                        reset = option;
        return unitfile_next(file, "Service", key, reset);
}

int unit_programs_find(const UnitFile *file, UnitPrograms *programs) {
        static const char *const keys[] = {"ExecCondition", "ExecStartPre", "ExecStart"};
        static const char *const roots[] = {"RootDirectory", "RootImage",         "ExecSearchPath",
                                            "BindPaths",     "BindReadOnlyPaths", "ExtensionImages"};
        Walk walk = {.programs = programs};
        int r = 0;

        for (size_t i = 0; i < ARRAY_SIZE(roots); i++)
                walk.elsewhere |= unitfile_next(file, "Service", roots[i], NULL) != NULL;
        for (size_t i = 0; r == 0 && i < ARRAY_SIZE(keys); i++)
                for (const UnitOption *option = first_in_force(file, keys[i]); r == 0 && option;
                     option = unitfile_next(file, "Service", keys[i], option))
                        r = read_line(&walk, option);
        if (r == 0)
                r = docker_calls_find(file, read_call, &walk);
        buffer_deinit(&walk.earlier);
        return r;
}

char *unit_program_describe(const char *program) {
        if (str_equals(base_name(program), "docker"))
                return str_printf("the program %s is on no machine; install the package faering-docker, which has it",
                                  program);
        if (str_equals(base_name(program), "etcdctl"))
                return str_printf("the program %s is on no machine; install the package faering-etcdctl, which has it",
                                  program);
        return str_printf("the program %s is on no machine; install it, or correct its path", program);
}
