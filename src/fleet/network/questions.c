/* Makes, collects and answers the questions about withdrawn instances; see questions.h. */
#include "fleet/network/questions.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/own-units.h"

/* ---- asking ---- */

static void add_port(Buffer *to, size_t first_port, uint16_t port) {
        const Slice ports = {buffer_text(to).data + first_port, buffer_length(to) - first_port};
        char word[8];

        (void)snprintf(word, sizeof(word), "%u", port);
        if (slice_find_word(ports, ' ', slice_from(word)) < 0)
                (void)buffer_printf(to, " %s", word);
}

char *question_make(const Registry *registry, const char *address, const UnitNetworking *keys) {
        _cleanup_buffer_ Buffer text = BUFFER_INIT;
        size_t first_port;

        if (buffer_printf(&text, "%" PRIu64 " %s", registry_next_index(registry), address) < 0)
                return NULL;
        first_port = buffer_length(&text);
        for (size_t i = 0; i < keys->n_published; i++) {
                const UnitPublished *published = &keys->published[i];

                add_port(&text, first_port, published->port);
                if (published->options & PUBLISH_PASSTHROUGH)
                        add_port(&text, first_port, published->http_port ?: PUBLISH_HTTP_PORT);
        }
        return buffer_steal_string(&text, NULL);
}

static bool answers_questions(const RegistryMachine *machine) {
        const RegistryState *entrance = map_get(&machine->states, slice_from(ENTRANCE_UNIT));

        return machine->present && machine->record.applications >= APPLICATIONS_QUESTIONS && entrance &&
               str_equals(entrance->record.active, "active");
}

const char *question_find_awaited(const Registry *registry, const char *question) {
        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;

                if (answers_questions(machine) && !(question && registry_has_finished(registry, machine->id, question)))
                        return machine->id;
        }
        return NULL;
}

/* ---- answering ---- */

void questions_deinit(Questions *questions) {
        json_decref(take_ptr(questions->asked));
}

bool questions_may_change(const Questions *questions, const Registry *registry, const char *unit) {
        if (json_object_size(questions->asked) > 0)
                return true;
        map_foreach (registry_machines(registry), entry) {
                const RegistryMachine *machine = entry->value;
                const RegistryState *state = unit ? map_get(&machine->states, slice_from(unit)) : NULL;

                if (state && *state->record.question)
                        return true;
        }
        return false;
}

int questions_follow(Questions *questions, const Registry *registry) {
        json_auto_t *asked = json_object();
        bool has_new = false;

        map_foreach (registry_machines(registry), entry)
                map_foreach (&((const RegistryMachine *)entry->value)->states, inner) {
                        const char *question = ((const RegistryState *)inner->value)->record.question;
                        json_t *known;

                        if (!*question)
                                continue;
                        known = json_object_get(questions->asked, question);
                        has_new |= !known;
                        if (json_object_set(asked, question, known ?: json_false()) < 0)
                                return -ENOMEM;
                }
        json_decref(questions->asked);
        questions->asked = take_ptr(asked);
        return has_new;
}

json_t *questions_list(const Questions *questions, bool are_finished) {
        json_auto_t *list = NULL;
        const json_t *is_finished;
        const char *question;

        json_object_foreach (questions->asked, question, is_finished) {
                if (json_is_true(is_finished) != are_finished)
                        continue;
                list = list ?: json_array();
                if (json_array_append_new(list, json_string(question)) < 0)
                        return NULL;
        }
        return take_ptr(list);
}

void questions_note_finished(Questions *questions, const char *question) {
        if (json_object_get(questions->asked, question))
                (void)json_object_set(questions->asked, question, json_true());
}

bool questions_have_untold_answer(const Questions *questions, const Registry *registry, const char *machine) {
        const json_t *is_finished;
        const char *question;

        json_object_foreach (questions->asked, question, is_finished)
                if (json_is_true(is_finished) && !registry_has_finished(registry, machine, question))
                        return true;
        return false;
}
