/* Reads the parts of a user-data and a vendor-data, and merges their cloud-configs. */
#include "host/boot/config/documents.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>

#include "host/boot/config/merge.h"
#include "host/boot/config/values.h"

void documents_deinit(Documents *documents) {
        for (size_t i = 0; i < documents->length; i++) {
                buffer_deinit(&documents->items[i].text);
                config_tree_deinit(&documents->items[i].tree);
        }
        free(documents->items);
        config_tree_deinit(&documents->merges);
        parts_deinit(&documents->user);
        parts_deinit(&documents->vendor);
}

Slice document_text(const Document *document) {
        return buffer_text(&document->text);
}

bool document_has_keys(const Document *document) {
        return document->part->kind == USER_DATA_CLOUD_CONFIG && !document->merged && !document->left_out;
}

/* ---- addresses ---- */

/* The first line that has it and is no comment; 0: none has. */
static unsigned line_of(Slice text, const char *what) {
        Slice line;

        for (unsigned number = 1; slice_split(&text, '\n', &line); number++)
                if (line.length > 0 && memmem(line.data, line.length, what, strlen(what)) &&
                    slice_trim(line).data[0] != '#')
                        return number;
        return 0;
}

/* "http://:2379" is the trap: it looks like an address, and nothing listens there. */
static int warn_of_missing(Planner *planner, const Document *document, unsigned missing) {
        for (Address one = 0; one < ADDRESSES_COUNT; one++) {
                unsigned line = missing & 1U << one ? line_of(part_text(document->part), address_name(one)) : 0;

                if (line == 0)
                        continue;
                line += document->line - 1;
                if (planner->facts->strict)
                        return error_set(planner->error, -EINVAL,
                                         "line %u: %s has no value: set %s in the environment or in /etc/environment, "
                                         "or use a datasource that provides it",
                                         line, address_name(one), address_variable(one));
                if (planner_warn(planner, "line %u: %s has no value and is replaced by nothing: set %s", line,
                                 address_name(one), address_variable(one)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* ---- one part ---- */

/* With empty lines in front, so that the parser counts the lines of the whole. */
static int parse(Planner *planner, Document *document) {
        _cleanup_buffer_ Buffer padded = BUFFER_INIT;
        Slice text = document_text(document);
        ConfigNode *root;
        int r;

        for (unsigned line = 1; line < document->line % DOCUMENT_LINES; line++)
                (void)buffer_append_byte(&padded, '\n');
        if (buffer_append(&padded, text.data, text.length) < 0)
                return -ENOMEM;
        config_tree_deinit(&document->tree);
        r = config_tree_parse(buffer_slice(&padded), &document->tree, NULL, planner->error);
        if (r < 0)
                return r == -ENOMEM ? r : error_prefix(planner->error, r, "the cloud-config is not YAML");
        root = document->tree.root;
        if (!config_is_null(root) && root->kind != CONFIG_MAP)
                return error_set(planner->error, -EINVAL,
                                 "line %u: the cloud-config is not a mapping of keys to values", root->line);
        config_tree_shift(&document->tree, document->line - document->line % DOCUMENT_LINES);
        document->root = config_is_null(root) ? NULL : root;
        document->coreos = config_peek(root, "coreos");
        document->own = document->coreos || config_peek(root, "faering");
        return 0;
}

/* A vendor-data is written for cloud-init, which has no such variables. */
static int read_text(Planner *planner, Document *document, bool as_coreos, unsigned *ret_missing) {
        Slice text = part_text(document->part);
        int r;

        buffer_clear(&document->text);
        r = document->of_vendor
                    ? buffer_append(&document->text, text.data, text.length)
                    : addresses_substitute(&planner->facts->addresses, text, as_coreos, &document->text, ret_missing);
        if (r == -EMSGSIZE)
                return error_set(planner->error, r, "the user-data has more than %zu bytes with its addresses put in",
                                 CONFIG_TEXT_MAX);
        return r < 0 || document->part->kind != USER_DATA_CLOUD_CONFIG ? r : parse(planner, document);
}

static int read_document(Planner *planner, Document *document) {
        bool as_coreos = planner->facts->as_coreos;
        unsigned missing = 0;
        int r;

        if (document->part->kind == USER_DATA_UNKNOWN)
                return part_explain(document->part, planner->error);
        r = read_text(planner, document, as_coreos, &missing);
        if (r >= 0 && document->coreos && !as_coreos)
                r = read_text(planner, document, true, &missing);
        return r < 0 ? r : warn_of_missing(planner, document, missing);
}

/* The user cannot mend the vendor-data, and a part of a foreign kind does not take the others with it. */
static int add_document(Planner *planner, Documents *documents, const Parts *parts, size_t at) {
        Document *document = &documents->items[documents->length++];
        const Part *part = &parts->items[at];
        int r;

        *document = (Document){.part = part, .number = at + 1, .of_vendor = parts == &documents->vendor};
        document->line = part->line ?: 1;
        if (document->of_vendor || part->line == 0)
                document->line += (unsigned)documents->length * DOCUMENT_LINES;
        r = read_document(planner, document);
        if (r >= 0 || r == -ENOMEM)
                return r;
        document->left_out = true;
        if (parts->several)
                (void)error_prefix(planner->error, r, "part %zu", at + 1);
        if (document->of_vendor)
                return planner_warn(planner, "vendor-data, left out: %s", planner->error->text);
        /* With a tree, it is YAML but has no keys, as any plain text in an archive. */
        if (parts->length == 1 || (part->kind != USER_DATA_UNKNOWN && !document->tree.root))
                return r;
        if (planner->facts->rule == RULE_OWN_KEYS)
                return 0;
        r = planner_tolerate(planner, r, NULL);
        return r < 0 ? r : boot_plan_keep_open(planner->facts, planner->plan);
}

static int add_documents(Planner *planner, Documents *documents, const Parts *parts) {
        for (size_t i = 0; i < parts->warnings.length; i++)
                if (planner_warn(planner, "%s%s", parts == &documents->vendor ? "vendor-data, " : "",
                                 parts->warnings.items[i]) < 0)
                        return -ENOMEM;
        for (size_t i = 0; i < parts->length; i++) {
                int r = add_document(planner, documents, parts, i);

                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- merging ---- */

static int warn_of_sums(Planner *planner, const ConfigNode *earlier, const ConfigNode *later) {
        for (size_t i = 0; later && i < later->length; i++) {
                const ConfigEntry *entry = &later->entries[i], *same = config_peek(earlier, entry->name);

                if (entry->hidden || !same || same->value->kind == CONFIG_SCALAR ||
                    same->value->kind != entry->value->kind)
                        continue;
                if (planner_warn(planner,
                                 "line %u: %s is added to that of an earlier part, where cloud-init would replace it; "
                                 "merge_how chooses between the two",
                                 entry->line, entry->written) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static int merge_into(Planner *planner, Documents *documents, Document *first, Document *document) {
        MergeRule rule = MERGE_ADD_UP;
        int named = merge_rule_read(document->root, document->part->merge, &rule, planner->error);

        if (named == -ENOMEM)
                return named;
        if (named < 0 && planner_warn(planner, "line %u: %s", document->line, planner->error->text) < 0)
                return -ENOMEM;
        if (document == first)
                return 0;
        if (named == 0 && document->of_vendor)
                rule = (MergeRule){.replace = true};
        else if (named <= 0)
                rule = MERGE_ADD_UP;
        if (named == 0 && !document->of_vendor && warn_of_sums(planner, first->root, document->root) < 0)
                return -ENOMEM;
        document->merged = true;
        return config_merge(&documents->merges, first->root, document->root, rule, &first->root);
}

/* A part with the keys coreos or faering stays alone, as it is applied at every boot. *ret: the first of the others, or NULL. */
static int merge_documents(Planner *planner, Documents *documents, size_t from, Document **ret) {
        *ret = NULL;
        for (size_t i = from; i < documents->length; i++) {
                Document *document = &documents->items[i];
                int r;

                if (!document_has_keys(document))
                        continue;
                if (!*ret && (!document->own || document->of_vendor))
                        *ret = document;
                r = merge_into(planner, documents, document->own && !document->of_vendor ? document : *ret, document);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* ---- vendor-data ---- */

/* A machine that was set up without the vendor-data does not get it later: it could change who may log in. */
static int wants_vendor_data(Planner *planner, const Documents *documents) {
        const BootFacts *facts = planner->facts;
        bool enabled = true, for_coreos = facts->as_coreos;

        for (size_t i = 0; i < documents->length; i++) {
                const Document *document = &documents->items[i];
                const ConfigEntry *entry =
                        document_has_keys(document) ? config_entry(document->root, "vendor_data") : NULL;
                int r = entry ? value_bool(entry->value, "enabled", &enabled, planner->error) : 0;

                if (entry && entry->value->kind != CONFIG_MAP && !config_is_null(entry->value))
                        r = value_refuse(entry, "keys and values, as {enabled: false}", planner->error);
                enabled = enabled && r >= 0;
                for_coreos = for_coreos || document->coreos;
                r = planner_tolerate(planner, r, NULL);
                if (r < 0)
                        return r;
        }
        if (!enabled || facts->rule == RULE_OWN_KEYS || !facts->metadata ||
            buffer_length(&facts->metadata->vendor_data) == 0)
                return 0;
        if (for_coreos)
                return planner_warn(planner, "the vendor-data is not applied, as the user-data is written for CoreOS");
        if (facts->record ? !names_contain(&facts->record->done, RECORD_VENDOR_DATA) : facts->once_before)
                return planner_warn(planner, "the vendor-data is not applied, as this machine was set up without it");
        return names_add(&planner->plan->record.done, slice_from(RECORD_VENDOR_DATA));
}

static int add_vendor_data(Planner *planner, Documents *documents, Document *user) {
        size_t first = documents->length;
        Document *vendor;
        int r = parts_split(buffer_slice(&planner->facts->metadata->vendor_data), &documents->vendor, planner->error);

        if (r < 0)
                return r == -ENOMEM ? r : planner_warn(planner, "vendor-data, left out: %s", planner->error->text);
        r = add_documents(planner, documents, &documents->vendor);
        if (r < 0)
                return r;
        r = merge_documents(planner, documents, first, &vendor);
        if (r < 0 || !vendor)
                return r;
        for (size_t i = 0; !user && i < first; i++)
                user = document_has_keys(&documents->items[i]) ? &documents->items[i] : NULL;
        vendor->merged = user;
        vendor->coreos = vendor->own = false;
        return user ? config_merge(&documents->merges, user->root, vendor->root, MERGE_FILL_GAPS, &user->root) : 0;
}

int documents_read(Planner *planner, Slice user_data, Documents *documents) {
        Document *user;
        int r = parts_split(user_data, &documents->user, planner->error);

        if (r < 0)
                return r;
        assert(documents->length == 0);
        documents->items = calloc(documents->user.length + PARTS_MAX, sizeof(*documents->items));
        r = documents->items ? add_documents(planner, documents, &documents->user) : -ENOMEM;
        if (r < 0)
                return r;
        r = merge_documents(planner, documents, 0, &user);
        if (r < 0)
                return r;
        r = wants_vendor_data(planner, documents);
        if (r > 0)
                r = add_vendor_data(planner, documents, user);
        if (r >= 0)
                *planner->error = ERROR_NONE;
        return r;
}

/* ---- lines in messages ---- */

static const Document *document_of(const Documents *documents, unsigned long line) {
        size_t index = line / DOCUMENT_LINES;

        return index > 0 && index <= documents->length ? &documents->items[index - 1] : NULL;
}

/* 1: the message is about the vendor-data. */
static int name_line(const Documents *documents, char **text) {
        char *rest = NULL, *named, part[32] = "";
        unsigned long line = str_starts_with(*text, "line ") ? strtoul(*text + strlen("line "), &rest, 10) : 0;
        const Document *document = document_of(documents, line);

        if (!document)
                return 0;
        if (document->part->line == 0)
                (void)snprintf(part, sizeof(part), "part %zu, ", document->number);
        named = str_printf("%s%sline %lu%s", document->of_vendor ? "vendor-data, " : "", part, line % DOCUMENT_LINES,
                           rest);
        if (!named)
                return -ENOMEM;
        free(*text);
        *text = named;
        return document->of_vendor;
}

static int name_lines(const Documents *documents, StringList *list, StringList *for_vendor) {
        _cleanup_string_list_ StringList old = {0};

        string_list_swap(&old, list);
        for (size_t i = 0; i < old.length; i++) {
                int r = name_line(documents, &old.items[i]);

                if (r < 0 || string_list_add(r > 0 ? for_vendor : list, old.items[i]) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int documents_name_lines(const Documents *documents, BootPlan *plan, Error *error) {
        _cleanup_free_ char *text = strdup(error->text);

        if (!text || name_line(documents, &text) < 0 || name_lines(documents, &plan->warnings, &plan->warnings) < 0 ||
            name_lines(documents, &plan->unused, &plan->unused) < 0 ||
            name_lines(documents, &plan->problems, &plan->warnings) < 0)
                return -ENOMEM;
        (void)snprintf(error->text, sizeof(error->text), "%s", text);
        for (size_t i = 0; i < plan->length; i++) {
                const Document *document = document_of(documents, plan->steps[i].line);

                plan->steps[i].line = document && document->of_vendor ? 0 : plan->steps[i].line % DOCUMENT_LINES;
        }
        return 0;
}
