#pragma once
/*
 * What the files of this folder share while a project is read. A file passes through these stages:
 *
 *   document.c   YAML becomes JSON, and variables are replaced (variables.c).
 *   shape.c      Keys are checked against schema.c, and short forms become long ones (forms.c). Files are merged.
 *                Then each scalar gets its type (values.c), defaults are added, and empty values are left out.
 *   project.c    Profiles, implicit networks and dependencies, env_file, and the checks across services.
 *
 * Until they get their types, all scalars are JSON strings, even null, so that each has an address by which its place is
 * found. The table of places owns every node: pointers here are borrowed, and a scalar may stand in several containers.
 *
 * The first failure stays in Loader.r. After it no node is made, and all functions accept NULL for a node, so that a run
 * of steps is checked once at its end.
 */
#include <errno.h>

#include "app/compose/compose.h"
#include "base/json.h"
#include "base/map.h"
#include "base/yaml/tree.h"

enum {
        COMPOSE_YAML_VALUES_MAX = 500000,      /* of one file, aliases counted each time */
        COMPOSE_VALUES_MAX = 1000000,          /* made for one project */
        COMPOSE_BYTES_MAX = 128 * 1024 * 1024, /* read and made for one project */
        COMPOSE_NESTING_MAX = 100,             /* of include and extends, and of variables in defaults */
        COMPOSE_WARNINGS_MAX = 1000,
};

/* The place of a value in a mapping is that of its key. */
typedef struct Place {
        json_t *node;
        json_t *keys;      /* of an object: key → a node with the place, for the members that are true, false or null */
        json_t *variables; /* those that went into the value; see inputs.c. May be NULL */
        const json_t *variables_owner; /* the node that may add to them; others have inherited them */
        const char *file;
        unsigned line, column;
        ScalarType type;
        bool plain;       /* written without quotes */
        bool substituted; /* may hold the value of a variable */
        bool relative;    /* see compose_bind_is_relative() */
        bool in_home;     /* it was written with ~ */
        bool listed;      /* a mapping that Compose holds as a list of NAME=VALUE */
} Place;

struct ComposePlaces {
        Map by_node;
        StringList files;
        StringList texts; /* of the inputs */
        json_t *warned;   /* the warnings, as keys */
        size_t exposed;   /* ports that ranges in `expose` have added to requests */
};

typedef struct Loader {
        ComposeProject *project;
        const ComposeRequest *request;
        const ComposeDisk *disk;
        json_t *variables;     /* an included project has its own */
        const char *directory; /* relative paths start here */
        const char *project_directory;
        json_t *borrowed; /* variables of included projects that their secrets and configs name */
        size_t values, bytes, nesting;
        bool has_no_file; /* none was named, and the search has found none */
        Place nowhere;    /* of a node that has no place */
        int r;
        Error *error;
} Loader;

/* ---- places.c ---- */

/* Records the first failure, at the place of `node`. Returns NULL. */
json_t *loader_fail(Loader *l, const json_t *node, const char *format, ...) _printf_(3, 4);
void loader_check(Loader *l, int r);
#define loader_warn(l, node, ...) loader_check(l, compose_warn((l)->project, node, NULL, __VA_ARGS__))

/* Never NULL: an unknown node has an empty place. */
Place *model_place(Loader *l, const json_t *node);
/* Takes `value`, and gives it a copy of `place`. */
json_t *model_adopt(Loader *l, json_t *value, const Place *place);
/* The same, at the place of the node `from`. */
json_t *model_new(Loader *l, const json_t *from, json_t *value);
json_t *model_text(Loader *l, const json_t *from, Slice text);
json_t *model_printf(Loader *l, const json_t *from, const char *format, ...) _printf_(3, 4);
json_t *model_null(Loader *l, const json_t *from);
/* The node that has the place of this member: the value itself, unless it is true, false or null. */
const json_t *model_of_key(const ComposeProject *project, const json_t *object, const char *key);
bool model_is_null(Loader *l, const json_t *node);
/* Both return the container. */
json_t *model_put(Loader *l, json_t *object, const char *key, json_t *value);
json_t *model_append(Loader *l, json_t *array, json_t *value);
/* The object under `key`, which is added if there is none. */
json_t *model_member(Loader *l, json_t *object, const char *key);
/* The text of a node for a message, unless it came from a variable. */
const char *model_shown(const ComposeProject *project, const json_t *node);

typedef enum Missing { MISSING_FILE, MISSING_VARIABLE } Missing;

/* Adds the request's advice to the failure that was just recorded. Returns NULL. */
json_t *loader_advise(Loader *l, Missing missing);

/* The text behind `prefix`, or NULL. */
static inline const char *text_after(const char *text, const char *prefix) {
        return str_starts_with(text, prefix) ? text + strlen(prefix) : NULL;
}

/* Whether `word` is one of `words`, which are parted by blanks. */
static inline bool is_one_of(const char *word, const char *words) {
        return slice_find_word(slice_from(words), ' ', slice_from(word)) >= 0;
}

/* ---- document.c ---- */

/* Reads the file at the absolute `path` as UTF-8, and returns a node at its start. A file that is missing is a failure
 * at the place of `path`, unless it is `optional`. */
json_t *file_load(Loader *l, const json_t *path, bool optional, Buffer *content);
/* The same for a YAML file. */
json_t *file_parse(Loader *l, const json_t *path, ConfigTree *tree);
/* One document of the file that begins at `start`. *ret_resets has a string at the path of each !reset and !override. */
json_t *document_convert(Loader *l, const json_t *start, const ConfigEntry *document, json_t **ret_resets);
/* Removes these paths from what earlier files have said. */
void document_reset(Loader *l, json_t *model, json_t *resets);

/* ---- shipped.c ---- */

/* For Field.expand. Both give the file of a shipped project for "faering:NAME". */
json_t *form_included(Loader *l, json_t *value);
json_t *form_extended(Loader *l, json_t *value);
/* "faering:NAME/FILE" for such a file, whether `path` is that name or the absolute path. Otherwise NULL. */
const char *shipped_name_file(const ComposeProject *project, const char *path);
/* If the file at `path` is shipped, this notes in the service that it comes from there. */
void shipped_mark(Loader *l, json_t *service, const char *path);
/* Moves these notes from the merged model to the project. */
void shipped_collect(Loader *l, json_t *model);

/* ---- variables.c ---- */

/* Objects in which a variable is looked up, in this order. */
typedef struct Lookup {
        const json_t *layers[3];
        Slice key; /* in a file like .env: the variable whose value is being read */
} Lookup;

/* The value of a variable that the project uses by its name, or NULL. */
json_t *variables_use(const Loader *l, const char *name);
json_t *variables_substitute(Loader *l, json_t *text, const Lookup *lookup);
/* Sets the variables of a file like .env in `into`, which is searched after `first` and `second`. */
void variables_read(Loader *l, const json_t *path, bool optional, bool raw, const json_t *first, const json_t *second,
                    json_t *into);

/* ---- inputs.c ---- */

typedef struct VariableUse {
        Slice name;
        const json_t *value;           /* NULL: it is not set */
        bool is_default, may_be_named; /* as in a ComposeInput */
} VariableUse;

/* These note that a variable goes into the scalar. The second is for a name without a value, as in "environment: [NAME]". */
void inputs_note(Loader *l, const json_t *node, VariableUse use);
void inputs_note_inherited(Loader *l, const json_t *node, const char *name);
/* Adds an input to the project, with copies of its texts, which may be NULL. */
void inputs_add(Loader *l, ComposeInput input);
/* These add one for each variable that was noted in the node or below it. The model's scalars must not have types yet. */
void inputs_collect(Loader *l, ComposeInput where, json_t *node);
void inputs_collect_model(Loader *l, json_t *model);
const char *inputs_name_file(Loader *l, const char *path);

/* ---- env-files.c ---- */

/* The variables that the service's env_file gives. */
json_t *env_files_read(Loader *l, const char *name, json_t *service);

/* ---- schema.c, shape.c ---- */

typedef enum FieldKind {
        FIELD_TEXT,
        FIELD_WORD, /* text, or another scalar as text */
        FIELD_BOOL,
        FIELD_INTEGER,
        FIELD_NUMBER,
        FIELD_BYTES,
        FIELD_DURATION,
        FIELD_MODE,
        FIELD_COMMAND,
        FIELD_LIMIT,  /* a number, or an object with the keys of `below` */
        FIELD_OBJECT, /* `below` lists its keys */
        FIELD_LIST,   /* `below` describes an item */
        FIELD_NAMED,  /* a mapping of names; `below` describes a value */
        FIELD_PAIRS,  /* a mapping of scalars, or a list of NAME=VALUE */
        FIELD_ANY,
} FieldKind;

typedef enum FieldFlag {
        FIELD_REQUIRED = 1 << 0,
        FIELD_NULLABLE = 1 << 1, /* of FIELD_PAIRS: its values stay null */
        FIELD_KEPT = 1 << 2,     /* stays in the model when it is zero, false or null */
        FIELD_ALWAYS = 1 << 3,   /* is in the model even when it is not written */
        FIELD_OPT_OUT = 1 << 4,  /* is left out when true */
        FIELD_REPLACED = 1 << 5, /* by a later file, instead of merged */
        FIELD_SINGLE = 1 << 6,   /* a list that may be written as its only item */
        FIELD_DISTINCT = 1 << 7, /* a list in which a repeated item is an error; pairs that stay a mapping */
        FIELD_UNSIGNED = 1 << 8,
        FIELD_SORTED = 1 << 9,
} FieldFlag;

typedef struct Field Field;
struct Field {
        const char *name;
        FieldKind kind;
        unsigned flags;
        const Field *below;
        /* Turns any written form into the long one. For an item of a list it may return a list of items. */
        json_t *(*expand)(Loader *l, json_t *value);
        /* Of a list: of the items with the same identity, the last takes the position of the first. */
        void (*identify)(const json_t *item, Buffer *identity);
        /* Merges in a way of its own. Neither value is null. */
        json_t *(*merge)(Loader *l, const Field *field, json_t *base, json_t *over);
        const char *fallback;
        const char *choices; /* parted by blanks */
};

extern const Field schema_project, schema_service;

/* These change their arguments, and return the result. `name` is for messages. Shaping twice does no harm. */
json_t *shape_expand(Loader *l, const Field *field, const char *name, json_t *value);
json_t *shape_merge(Loader *l, const Field *field, json_t *base, json_t *over);
json_t *shape_merge_logging(Loader *l, const Field *field, json_t *base, json_t *over);
json_t *shape_merge_subnets(Loader *l, const Field *field, json_t *base, json_t *over);
json_t *shape_finish(Loader *l, const Field *field, const char *name, json_t *value);

/* ---- forms.c: the functions for Field.expand and Field.identify ---- */

json_t *form_path(Loader *l, json_t *value);
json_t *form_context(Loader *l, json_t *value);
json_t *form_build(Loader *l, json_t *value);
json_t *form_depends_on(Loader *l, json_t *value);
json_t *form_names(Loader *l, json_t *value);
json_t *form_device(Loader *l, json_t *value);
json_t *form_dns(Loader *l, json_t *value);
json_t *form_extends(Loader *l, json_t *value);
json_t *form_file(Loader *l, json_t *value);
json_t *form_gpus(Loader *l, json_t *value);
json_t *form_count(Loader *l, json_t *value);
json_t *form_hosts(Loader *l, json_t *value);
json_t *form_port(Loader *l, json_t *value);
json_t *form_resource(Loader *l, json_t *value);
json_t *form_source(Loader *l, json_t *value);
json_t *form_ssh(Loader *l, json_t *value);
json_t *form_test(Loader *l, json_t *value);
json_t *form_volume(Loader *l, json_t *value);

void identify_text(const json_t *item, Buffer *identity);
void identify_name(const json_t *item, Buffer *identity);
void identify_path(const json_t *item, Buffer *identity);
void identify_port(const json_t *item, Buffer *identity);
void identify_target(const json_t *item, Buffer *identity);
void identify_secret(const json_t *item, Buffer *identity);

/* ---- values.c ---- */

/* The typed value of a scalar. */
json_t *value_convert(Loader *l, const Field *field, const char *name, json_t *text);
/* A number or a boolean of YAML, as Compose turns it into text. */
void value_spell(const ConfigNode *scalar, Buffer *to);
/* Compose rewrites a date without quotes in `environment` and `labels`. Returns other values unchanged. */
json_t *value_spell_date(Loader *l, json_t *text);
bool value_is_true(const json_t *text);
bool value_is_address(const char *text);
int value_parse_duration(const char *text, int64_t *ret_nanoseconds);
/* "80" or "80-90" */
int value_parse_ports(Slice text, uint64_t *ret_first, uint64_t *ret_last);
int value_sort(json_t *strings);

/* ---- project.c ---- */

/* The value at a path of keys, which are parted by dots. */
json_t *model_at(const json_t *object, const char *path);
/* What Compose does to each project, included or not, when its files are merged. */
void project_settle(Loader *l, json_t *model);
/* Completes and checks the typed model of the whole project. */
void project_complete(Loader *l, json_t *model);
