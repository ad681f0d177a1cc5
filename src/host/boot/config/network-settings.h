#pragma once
/*
 * Keys of a network configuration that become one line of a networkd unit each, as tables. Every value is checked here, so
 * that networkd drops none in silence, and none can add a line to a unit. Errors are -EINVAL, and begin with the line.
 */
#include "base/buffer.h"
#include "host/boot/config/node.h"

typedef enum SettingType {
        SETTING_FLAG,         /* true or false, or one of `words` */
        SETTING_NUMBER,       /* up to `max` */
        SETTING_POSITIVE,     /* the same, but 0 means that it is not set */
        SETTING_CHOICE,       /* one of `words` */
        SETTING_NUMBERED,     /* the same, or its position, which is the kernel's number for it */
        SETTING_WORD,         /* see setting_is_word() */
        SETTING_SECONDS,      /* a time, in this unit if it names none */
        SETTING_MILLISECONDS, /* the same */
        SETTING_ADDRESSES,    /* one or more, without prefix lengths */
        SETTING_PREFIX,       /* an address, with or without a prefix length */
} SettingType;

typedef struct Setting {
        const char *key; /* NULL ends a table */
        const char *unit_key;
        SettingType type;
        const char *words; /* with blanks between them */
        uint64_t max;
        const char *old_key; /* its other name, mostly that of version 1; or NULL */
} Setting;

extern const Setting bond_settings[], bridge_settings[];

/* Appends a line for each of the table's keys that `map` has. `map` may be NULL. */
int settings_read(const ConfigNode *map, const Setting *table, Buffer *to, Error *error);

/* Whether it is not empty, and has only printable ASCII without blanks, quotes and backslashes. */
bool setting_is_word(Slice text);

/* The mapping or list under `key`, marked as used. *ret is NULL if the key is missing or empty. */
int setting_node(const ConfigNode *map, const char *key, ConfigKind kind, const ConfigNode **ret, Error *error);

/* -EINVAL unless an element of a list is a mapping. */
int setting_check_map(const ConfigNode *node, Error *error);

/* Sets *mac, which the caller frees, if the key has a value. */
int setting_mac(const ConfigNode *map, const char *key, char **mac, Error *error);

/* Puts the line before the text of an error that has none. Returns `r`. */
int setting_at_line(unsigned line, int r, Error *error);
