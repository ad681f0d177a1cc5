/* mkdir, setdir, updatedir: directories, and how long they live. */
#include "cli/store/store.h"

static int set_directory(StoreGroup *group, const StoreArguments *arguments, StoreExist exist) {
        StoreRequest request = {
                .verb = STORE_SET,
                .dir = true,
                .exist = exist,
                .has_ttl = (int64_t)arguments->ttl > 0,
                .ttl = arguments->ttl,
        };
        StoreReply reply;
        int code = store_connect_for_key(group, arguments, &request.key);

        if (code != 0)
                return code;
        code = store_request(group, &request, &reply);
        if (code != 0)
                return code;
        if (group->output != STORE_OUTPUT_SIMPLE)
                store_print_reply(group, &reply);
        store_reply_deinit(&reply);
        return CLI_OK;
}

static int run_mkdir(StoreGroup *group, const StoreArguments *arguments) {
        return set_directory(group, arguments, STORE_EXIST_MUST_NOT);
}

static int run_setdir(StoreGroup *group, const StoreArguments *arguments) {
        return set_directory(group, arguments, STORE_EXIST_ANY);
}

static int run_updatedir(StoreGroup *group, const StoreArguments *arguments) {
        return set_directory(group, arguments, STORE_EXIST_MUST);
}

static const StoreFlag flags[] = {
        {"ttl", NULL, STORE_FLAG_SECONDS, STORE_AT(ttl), "TIME", "time to live, such as 60 or 7d (0: no limit)",
         "key time-to-live in seconds", NULL, "0"},
        {0},
};

const StoreCommand store_verb_mkdir = {
        .name = "mkdir",
        .arguments = "KEY",
        .summary = "create a directory; fails if it exists",
        .example = "mkdir /app",
        .old_arguments = "<key>",
        .old_summary = "make a new directory",
        .flags = flags,
        .run = run_mkdir,
};

const StoreCommand store_verb_setdir = {
        .name = "setdir",
        .arguments = "KEY",
        .summary = "create a directory or change its time to live",
        .example = "setdir --ttl 60 /sessions",
        .old_arguments = "<key>",
        .old_summary = "create a new directory or update an existing directory TTL",
        .flags = flags,
        .run = run_setdir,
};

const StoreCommand store_verb_updatedir = {
        .name = "updatedir",
        .arguments = "KEY",
        .summary = "change the time to live of an existing directory",
        .example = "updatedir --ttl 120 /sessions",
        .old_arguments = "<key> <value>",
        .old_summary = "update an existing directory",
        .flags = flags,
        .run = run_updatedir,
};
