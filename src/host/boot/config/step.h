#pragma once
/* One step of a plan: a single change to the machine, and its text for people and programs. A Step owns its strings. */
#include <sys/types.h>

#include "base/buffer.h"
#include "base/json-write.h"
#include "base/str.h"

#define PLAN_MODE_KEEP ((mode_t) - 1)

typedef enum StepKind {
        STEP_HOSTNAME, /* text: the name */
        STEP_USER,     /* user, options of useradd if it is new; text: the password's hash, or NULL. A secret */
        STEP_KEYS,     /* user, key_name; text: lines for authorized_keys, or NULL and url: where they are */
        STEP_GROUP,    /* user: the group; options: who is in it besides */
        STEP_FILE,     /* path, text, mode, owner */
        STEP_APPEND,   /* the same, behind what the file has; mode and owner only if they are given, or it is new */
        STEP_LINK,     /* path, text: what it leads to, which has to be there */
        STEP_MASK,     /* path: becomes a link to /dev/null */
        STEP_UNMASK,   /* path: goes if it is empty or a link to /dev/null */
        STEP_ENABLE,   /* unit, runtime */
        STEP_MODULE,   /* unit: a module of the kernel, options. One that cannot be loaded is no error */
        STEP_RUN,      /* text: a script, which is waited for; action: what it does, for people */
        STEP_LATER,    /* action: what is done by the unit that comes last, for people */
        STEP_RELOAD,
        STEP_COMMAND, /* unit, action, wait */
} StepKind;

/* What happens to a user's password after it is set. */
typedef enum PasswordChange {
        PASSWORD_KEEP,
        PASSWORD_LOCK,
        PASSWORD_UNLOCK,
        PASSWORD_EXPIRE, /* it has to be changed at the next login */
} PasswordChange;

typedef struct Step {
        StepKind kind;
        unsigned line; /* of the user-data; 0: no single one */
        char *path;    /* absolute and clean */
        char *text;
        size_t text_length;
        mode_t mode;
        char *owner; /* "user", "user:group"; NULL: stays who writes it */
        char *unit;
        char *action;
        char *user;
        char *key_name;
        char *url;
        StringList options;
        bool runtime;                   /* until the next boot: in /run */
        bool wait;                      /* for the end of the command */
        bool secret;                    /* text is not shown */
        bool existing;                  /* STEP_USER: who has to be there already */
        bool plain;                     /* STEP_USER: text is a password, and no hash */
        PasswordChange password_change; /* STEP_USER */
        bool unless_there;              /* STEP_APPEND: an earlier run may have done it */
        bool owns_folders; /* STEP_FILE, STEP_APPEND: folders that are made for it belong to `owner`, too */
        char *record;      /* its name in the record of steps (record.h); NULL: it is done at every boot */
} Step;

void boot_step_deinit(Step *step);

/* The step as one line for people, without line end: "write /etc/motd (12 bytes, mode 0644)". */
int boot_plan_format_step(const Step *step, Buffer *to);

/* The step as a JSON object. `same` (may be NULL) says whether the machine is so already. */
void boot_step_write_json(JsonWriter *json, const Step *step, const bool *same);
