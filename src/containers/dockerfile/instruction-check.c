#include "containers/dockerfile/instruction-check.h"

#include <errno.h>
#include <strings.h>

#define FLAGS_MAX 7

static const char *const flags[][FLAGS_MAX + 1] = {
        [INSTRUCTION_ADD] = {"checksum", "chmod", "chown", "exclude", "keep-git-dir", "link", "unpack"},
        [INSTRUCTION_COPY] = {"chmod", "chown", "exclude", "from", "link", "parents"},
        [INSTRUCTION_FROM] = {"platform"},
        [INSTRUCTION_HEALTHCHECK] = {"interval", "retries", "start-interval", "start-period", "timeout"},
        [INSTRUCTION_RUN] = {"device", "mount", "network", "security"},
        [INSTRUCTION_WORKDIR] = {NULL}, /* the last one */
};

static bool flag_is(const char *flag, const char *name) {
        size_t length = strlen(name);

        return strncmp(flag, name, length) == 0 && (flag[length] == '=' || flag[length] == '\0');
}

const char *instruction_flag(const Instruction *instruction, const char *name) {
        for (size_t i = 0; i < instruction->flags.length; i++)
                if (flag_is(instruction->flags.items[i], name)) {
                        const char *value = instruction->flags.items[i] + strlen(name);

                        return *value ? value + 1 : value;
                }
        return NULL;
}

static int check_flags(const Instruction *instruction, Error *error) {
        for (size_t i = 0; i < instruction->flags.length; i++) {
                const char *flag = instruction->flags.items[i];
                size_t k = 0;

                while (flags[instruction->kind][k] && !flag_is(flag, flags[instruction->kind][k]))
                        k++;
                if (!flags[instruction->kind][k])
                        return error_set(error, -EINVAL, "unknown flag: --%.*s", (int)strcspn(flag, "="), flag);
        }
        return 0;
}

static int check_from(const StringList *arguments, Error *error) {
        const char *name;

        if (arguments->length != 1 && (arguments->length != 3 || strcasecmp(arguments->items[1], "as") != 0))
                return error_set(error, -EINVAL, "FROM requires either one or three arguments");
        name = arguments->length == 3 ? arguments->items[2] : "a";
        if (!((*name >= 'a' && *name <= 'z') || (*name >= 'A' && *name <= 'Z')) ||
            name[strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.")])
                return error_set(
                        error, -EINVAL,
                        "invalid name for build stage: \"%.64s\", name can't start with a number or contain symbols",
                        name);
        return 0;
}

static int check_trigger(const StringList *arguments, Error *error) {
        static const char *const refused[] = {"FROM", "MAINTAINER"};
        const char *text = arguments->items[0];
        size_t length = strcspn(text, " \t");

        if (length == 7 && strncasecmp(text, "ONBUILD", 7) == 0)
                return error_set(error, -EINVAL, "Chaining ONBUILD via `ONBUILD ONBUILD` isn't allowed");
        for (size_t i = 0; i < ARRAY_SIZE(refused); i++)
                if (length == strlen(refused[i]) && strncasecmp(text, refused[i], length) == 0)
                        return error_set(error, -EINVAL, "%s isn't allowed as an ONBUILD trigger", refused[i]);
        return 0;
}

static int check_health(const Instruction *instruction, Error *error) {
        const StringList *arguments = &instruction->arguments;
        const char *type = arguments->items[0];

        if (strcasecmp(type, "NONE") == 0)
                return arguments->length == 1 ? 0 : error_set(error, -EINVAL, "HEALTHCHECK NONE takes no arguments");
        if (strcasecmp(type, "CMD") != 0)
                return error_set(error, -EINVAL, "Unknown type \"%.64s\" in HEALTHCHECK (try CMD)", type);
        return arguments->length > 1 ? 0 : error_set(error, -EINVAL, "Missing command after HEALTHCHECK CMD");
}

static int check_names(const Instruction *instruction, const char *name, Error *error) {
        size_t step = instruction->kind == INSTRUCTION_ARG ? 1 : 2;

        for (size_t i = 0; i < instruction->arguments.length; i += step)
                if (strchr("=", instruction->arguments.items[i][0]))
                        return error_set(error, -EINVAL, "%s names can not be blank", name);
        return 0;
}

static int check_arguments(const Instruction *instruction, const char *name, Error *error) {
        const StringList *arguments = &instruction->arguments;

        switch (instruction->kind) {
        case INSTRUCTION_FROM:
                return check_from(arguments, error);
        case INSTRUCTION_ONBUILD:
                return check_trigger(arguments, error);
        case INSTRUCTION_HEALTHCHECK:
                return check_health(instruction, error);
        case INSTRUCTION_ARG:
        case INSTRUCTION_ENV:
        case INSTRUCTION_LABEL:
                return check_names(instruction, name, error);
        case INSTRUCTION_SHELL:
                return instruction->is_list
                               ? 0
                               : error_set(error, -EINVAL, "SHELL requires the arguments to be in JSON form");
        case INSTRUCTION_VOLUME:
                for (size_t i = 0; i < arguments->length; i++)
                        if (!arguments->items[i][strspn(arguments->items[i], " \t")])
                                return error_set(error, -EINVAL, "VOLUME specified can not be an empty string");
                return 0;
        default:
                return 0;
        }
}

int instruction_check(const Instruction *instruction, const char *name, Error *error) {
        size_t n = instruction->arguments.length;
        int r = check_flags(instruction, error);

        if (r < 0)
                return r;
        switch (instruction->kind) {
        case INSTRUCTION_ADD:
        case INSTRUCTION_COPY:
                if (n < 2)
                        return error_set(
                                error, -EINVAL,
                                "%s requires at least two arguments, but only one was provided. Destination could "
                                "not be determined",
                                name);
                break;
        case INSTRUCTION_MAINTAINER:
        case INSTRUCTION_STOPSIGNAL:
        case INSTRUCTION_USER:
        case INSTRUCTION_WORKDIR:
                if (n != 1)
                        return error_set(error, -EINVAL, "%s requires exactly one argument", name);
                break;
        case INSTRUCTION_CMD:
        case INSTRUCTION_ENTRYPOINT:
        case INSTRUCTION_RUN:
                break; /* "CMD []" takes the image's away */
        default:
                if (n == 0)
                        return error_set(error, -EINVAL, "%s requires at least one argument", name);
        }
        return check_arguments(instruction, name, error);
}
